#!/bin/sh
# Stops and disables the nodes before the deb or rpm package is removed. During an upgrade, they keep running.
set -e

stop_nodes() {
  systemctl disable --now arakoon.service
  # Disabling the template removes the links of all its units. A running unit may have no link.
  systemctl disable arakoon@.service
  systemctl stop 'arakoon@*.service'
}

case "$1" in
remove | 0) [ ! -d /run/systemd/system ] || stop_nodes ;;
esac
