#!/bin/sh
# Runs after the deb or rpm package is removed or purged. It keeps the data, the TLS keys, the
# configuration file and the arakoon user.
set -e

case "$1" in
remove | purge | 0)
  [ ! -d /run/systemd/system ] || systemctl daemon-reload
  [ ! -d /var/lib/arakoon ] || echo "arakoon: the data in /var/lib/arakoon was kept."
  ;;
esac
