#!/bin/sh
# After removing or purging, for deb and rpm. Data, keys, the cluster's file and the user that
# owns them all stay.
set -e

case "$1" in
remove | purge | 0)
  [ ! -d /run/systemd/system ] || systemctl daemon-reload
  [ ! -d /var/lib/arakoon ] || echo "arakoon: the data in /var/lib/arakoon was kept."
  ;;
esac
