#!/bin/bash
# Builds an executor image from this machine's Java, Python and tools, with Spark at /opt/spark. Downloads nothing.
# Usage: image.sh ARCHIVE SPARK_HOME
set -euo pipefail
archive=$1 spark=$2
work=$(mktemp -d "$archive.XXXXXX")
trap 'rm -rf "$work"' EXIT
root=$work/root blobs=$work/oci/blobs/sha256
mkdir -p "$root"/{dev,etc,opt/spark,proc,sys,tmp,usr/bin} "$blobs"
ln -s usr/bin "$root/bin"

# Copies files to the same paths in the image, following symlinks.
take() { tar -chP --exclude={jmods,src.zip,site-packages,test,__pycache__,man} "$@" | tar -xP --transform="s,^,$root," --skip-old-files; }
java=$(dirname "$(dirname "$(readlink -f "$(type -P java)")")")
take "$java" $(type -P bash cat dirname env head ls mkdir ps readlink rm sed sh uname)
take $(python3 -c 'import os, sys; print(sys.base_prefix + "/bin/python3", os.path.dirname(os.__file__))')
libraries=$(find "$root" -type f \( -perm -u+x -o -name '*.so*' \) -exec ldd {} \; 2> /dev/null | grep -o '[[:space:]]/[^ ]*\.so[^ ]*' | sort -u || true)
take /etc/passwd /etc/group /etc/ld.so.cache $(grep -v "$root" <<< "$libraries")
ln -s "$java/bin/java" "$root/usr/bin/java"
[ -e "$root/usr/bin/python3" ] || ln -s "$(python3 -c 'import sys; print(sys.base_prefix)')/bin/python3" "$root/usr/bin/python3"
cp -r "$spark"/{bin,jars,python} "$root/opt/spark"

# Moves a file into the archive. Prints its descriptor.
blob() {
  local sum size
  sum=$(sha256sum "$1" | cut -d' ' -f1) size=$(stat -c %s "$1")
  mv "$1" "$blobs/$sum"
  printf '{"mediaType": "application/vnd.oci.image.%s", "digest": "sha256:%s", "size": %s}' "$2" "$sum" "$size"
}
tar -cf "$work/layer" -C "$root" .
layer=$(blob "$work/layer" layer.v1.tar)
id=$(sed 's/.*"\(sha256:[^"]*\)".*/\1/' <<< "$layer")
machine=$(dpkg --print-architecture)
echo "{\"architecture\": \"$machine\", \"os\": \"linux\", \"config\": {\"Env\": [\"PATH=/usr/bin:/bin\"]},
  \"rootfs\": {\"type\": \"layers\", \"diff_ids\": [\"$id\"]}}" > "$work/config"
echo "{\"schemaVersion\": 2, \"config\": $(blob "$work/config" config.v1+json), \"layers\": [$layer]}" > "$work/manifest"
echo "{\"schemaVersion\": 2, \"manifests\": [$(blob "$work/manifest" manifest.v1+json)]}" > "$work/oci/index.json"
echo '{"imageLayoutVersion": "1.0.0"}' > "$work/oci/oci-layout"
tar -cf "$archive" -C "$work/oci" .
