#!/bin/sh
# Before removing, for deb and rpm: the node is stopped. An upgrade leaves it running.
set -e

case "$1" in
remove | 0) [ ! -d /run/systemd/system ] || systemctl disable --now arakoon.service ;;
esac
