# Shared by the maintainer scripts of the .deb and by the install script of the tarball.
UNITS="tepui-master.service tepui-services.service tepui-agent.service"

# Does nothing where systemd is not running, as in an image build. A unit that fails must not fail the installation.
if_systemd() {
  [ ! -d /run/systemd/system ] || systemctl "$@" || true
}

# $1 is not empty for an upgrade.
after_install() {
  systemd-sysusers /usr/lib/sysusers.d/tepui.conf
  if_systemd daemon-reload
  # A running process loads some modules on demand, and their files have just been replaced. Tasks keep running.
  [ -z "$1" ] || if_systemd try-restart $UNITS
  if [ -e /usr/local/bin/tepui ]; then
    echo "Warning: /usr/local/bin/tepui takes precedence over this installation. To remove it: npm uninstall -g tepui" >&2
  fi
}

stop_units() {
  if_systemd stop $UNITS
  # Without its control socket, the proxy of Docker's published ports exits.
  rm -rf /run/tepui-services
}

# Disables the units whose files are gone.
remove_unit_links() {
  [ ! -d /etc/systemd/system ] || find /etc/systemd/system -name 'tepui-*.service' -xtype l -delete
}

after_removal() {
  if_systemd daemon-reload
  echo "Kept Tepui's data in /var/lib/tepui, its settings in /etc/tepui, and its users. Running tasks were not stopped."
}
