# Installs or upgrades Tepui from the unpacked tarball. With --uninstall, removes it and keeps its data.
DIRECTORIES="usr/lib/tepui usr/share/doc/tepui"
FILES="usr/bin/tepui
usr/lib/systemd/system/tepui-master.service
usr/lib/systemd/system/tepui-services.service
usr/lib/systemd/system/tepui-agent.service
usr/lib/sysusers.d/tepui.conf
usr/share/bash-completion/completions/tepui
usr/share/fish/vendor_completions.d/tepui.fish
usr/share/zsh/site-functions/_tepui
usr/share/zsh/vendor-completions/_tepui"

fail() {
  echo "$1" >&2
  exit 1
}

install_files() {
  from=$(dirname "$(readlink -f "$0")")
  [ -d "$from/usr/lib/tepui" ] || fail "Run the install.sh of an unpacked tarball."
  command -v systemd-sysusers >/dev/null || fail "Tepui needs systemd-sysusers to create its users."
  previous=
  [ ! -d /usr/lib/tepui ] || previous=yes
  # Copy everything first, so that a full disk leaves the installed version intact.
  for path in $DIRECTORIES $FILES; do
    mkdir -p "/${path%/*}"
    rm -rf "/$path.new"
    cp -RP "$from/$path" "/$path.new"
    [ -L "/$path.new" ] || chmod -R u=rwX,go=rX "/$path.new"
  done
  if ! /usr/lib/tepui.new/node/bin/node --version >/dev/null; then
    for path in $DIRECTORIES $FILES; do rm -rf "/$path.new"; done
    fail "The tarball's Node does not run here. It needs glibc 2.28, the package libatomic (libatomic1 on Debian), and a tarball for $(uname -m)."
  fi
  for path in $DIRECTORIES; do rm -rf "/$path"; done
  for path in $DIRECTORIES $FILES; do
    mv -T "/$path.new" "/$path"
    # SELinux labels depend on the final name.
    ! command -v restorecon >/dev/null || restorecon -R "/$path" || true
  done
  after_install "$previous"
  echo "Installed Tepui. To remove it: /usr/lib/tepui/install.sh --uninstall"
}

uninstall_files() {
  stop_units
  for path in $DIRECTORIES $FILES; do rm -rf "/$path"; done
  remove_unit_links
  after_removal
}

case $* in
"") action=install_files ;;
--uninstall) action=uninstall_files ;;
*) fail "Usage: $0 [--uninstall]" ;;
esac
[ "$(id -u)" = 0 ] || fail "Run this script as root."
! dpkg-query --search /usr/lib/tepui/package.json >/dev/null 2>&1 || fail "Tepui is installed from a .deb: use apt-get instead."
umask 022
$action
