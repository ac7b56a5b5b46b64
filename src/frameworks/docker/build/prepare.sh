# Configures buildah in $BUILD_DIRECTORY, and loads the base images.
exec 2>&1
set -e
cd "$BUILD_DIRECTORY"
mkdir tmp
export BUILDAH_ISOLATION=chroot CONTAINERS_STORAGE_CONF="$PWD/storage.conf" TMPDIR="$PWD/tmp"
rm -f /usr/bin/fuse-overlayfs
buildah from scratch > /dev/null 2>&1 || export STORAGE_DRIVER=vfs
for base in bases/*; do
  [ -d "$base" ] || continue
  tar -c -f base.tar -C "$base" .
  buildah pull --quiet docker-archive:base.tar > /dev/null
  rm -r base.tar "$base"
done
