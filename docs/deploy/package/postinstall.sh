#!/bin/sh
# Runs after the deb or rpm package is installed or upgraded. It never starts or enables the
# service, and restarts a running node only if the cluster can tolerate the restart.
set -e

add_user() {
  getent passwd arakoon >/dev/null && return
  getent group arakoon >/dev/null || groupadd --system arakoon
  useradd --system --gid arakoon --home-dir /var/lib/arakoon --no-create-home --shell /usr/sbin/nologin arakoon
}

# Run the check in the service's environment instead of that of the administrator's shell.
can_spare() {
  env -i STATE_DIRECTORY=/var/lib/arakoon /bin/sh -ac '
    [ ! -r /etc/default/arakoon ] || . /etc/default/arakoon
    exec /usr/bin/arakoon node can-stop --timeout 15s'
}

restart_if_spared() {
  systemctl --quiet is-active arakoon.service || return 0
  if ! can_spare; then
    echo "arakoon: the node was not restarted and is still running the old version. Next, when convenient: systemctl restart arakoon"
  elif systemctl try-restart arakoon.service; then
    echo "arakoon: the node was restarted with the new version."
  else
    echo "arakoon: the new version did not start. Do not upgrade any other node. Next: journalctl -u arakoon" >&2
    return 1
  fi
}

case "$1:${2:-}" in
configure: | 1:) upgrade=false ;;
configure:* | [2-9]:) upgrade=true ;;
*) exit 0 ;;
esac

add_user
$upgrade || echo "arakoon: no node was started. Next: arakoon install FILE.bundle --start (with --new-cluster for a new cluster), or for a single node: systemctl enable --now arakoon"
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
  ! $upgrade || restart_if_spared
fi
