#!/bin/sh
# Runs after the deb or rpm package is installed or upgraded. It never starts or enables a
# service, and restarts a running node only if its cluster can tolerate the restart.
set -e

add_user() {
  getent passwd arakoon >/dev/null && return
  getent group arakoon >/dev/null || groupadd --system arakoon
  useradd --system --gid arakoon --home-dir /var/lib/arakoon --no-create-home --shell /usr/sbin/nologin arakoon
}

# can_stop UNIT runs the check in the unit's environment instead of that of the administrator's shell. It names
# the file that the unit's node reads, because a machine with several clusters has no default.
can_stop() {
  env -i UNIT="$1" /bin/sh -ac '
    [ ! -r "/etc/default/$UNIT" ] || . "/etc/default/$UNIT"
    if [ "$UNIT" != arakoon ]; then
      ARAKOON_CONFIG=/etc/arakoon/${UNIT#arakoon@}.ini
    elif [ -e /etc/arakoon.ini ]; then
      : "${ARAKOON_CONFIG:=/etc/arakoon.ini}"
    else
      : "${ARAKOON_CONFIG:=/var/lib/arakoon/arakoon.ini}"
    fi
    exec /usr/bin/arakoon node can-stop --timeout 15s'
}

running_units() {
  systemctl list-units --plain --no-legend --full --state=active arakoon.service 'arakoon@*.service' |
    sed 's/\.service .*//'
}

# restart_nodes checks each node just before its restart. After a node has failed to start, the others keep
# running the old version.
restart_nodes() {
  failed=false
  for unit in $(running_units); do
    if $failed; then
      echo "arakoon: $unit was not restarted, because another node did not start, and is still running the old version." >&2
    elif ! can_stop "$unit"; then
      echo "arakoon: $unit was not restarted and is still running the old version. Next, when convenient: systemctl restart $unit"
    elif systemctl try-restart "$unit.service"; then
      echo "arakoon: $unit was restarted with the new version."
    else
      echo "arakoon: the new version did not start. Do not upgrade any other node. Next: journalctl -u $unit" >&2
      failed=true
    fi
  done
  ! $failed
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
  ! $upgrade || restart_nodes
fi
