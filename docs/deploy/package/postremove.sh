#!/bin/sh
# Runs after the deb or rpm package is removed or purged. It keeps the data, the TLS keys, the
# configuration files and the arakoon user.
set -e

case "$1" in
remove | purge | 0)
  [ ! -d /run/systemd/system ] || systemctl daemon-reload
  for dir in /var/lib/arakoon /var/lib/arakoon-*; do
    [ ! -d "$dir" ] || echo "arakoon: the data in $dir was kept."
  done
  ;;
esac
