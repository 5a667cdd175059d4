#!/bin/sh
# Stops the node before the deb or rpm package is removed. During an upgrade, the node keeps running.
set -e

case "$1" in
remove | 0) [ ! -d /run/systemd/system ] || systemctl disable --now arakoon.service ;;
esac
