#!/bin/sh
# After installing or upgrading, for deb and rpm. It starts and enables nothing, and restarts a
# running node only if its cluster can spare it.
set -e

add_user() {
  getent passwd arakoon >/dev/null && return
  getent group arakoon >/dev/null || groupadd --system arakoon
  useradd --system --gid arakoon --home-dir /var/lib/arakoon --no-create-home --shell /usr/sbin/nologin arakoon
}

# With the service's environment, not with that of the administrator's shell.
can_spare() {
  env -i STATE_DIRECTORY=/var/lib/arakoon /bin/sh -ac '
    [ ! -r /etc/default/arakoon ] || . /etc/default/arakoon
    exec /usr/bin/arakoon node spare --timeout 15s'
}

restart_if_spared() {
  systemctl --quiet is-active arakoon.service || return 0
  if ! can_spare; then
    echo "arakoon: the node was not restarted, and runs the old version. Next, when it suits: systemctl restart arakoon"
  elif systemctl try-restart arakoon.service; then
    echo "arakoon: the node was restarted with the new version."
  else
    echo "arakoon: the new version did not start; upgrade no other node. Next: journalctl -u arakoon" >&2
    return 1
  fi
}

case "$1:${2:-}" in
configure: | 1:) upgrade=false ;;
configure:* | [2-9]:) upgrade=true ;;
*) exit 0 ;;
esac

add_user
$upgrade || echo "arakoon: no node was started. Next: systemctl enable --now arakoon (a single node, unless there is an /etc/arakoon.ini)"
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
  ! $upgrade || restart_if_spared
fi
