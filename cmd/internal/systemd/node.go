package systemd

import (
	"log/slog"
	"time"

	"github.com/openvstorage/arakoon-go/core/replica"
)

// statusEvery is the interval at which the systemd status line is refreshed.
const statusEvery = time.Second

// Announce notifies systemd that the node is ready and keeps its status line up to date. The caller
// must call the returned function when the node begins to shut down.
//
// Ready means that the node's ports and files are open. Readiness does not require a master,
// because otherwise the first node of a cluster could never finish starting.
func Announce(status func() replica.Status, log *slog.Logger) (stopping func()) {
	if socket() == "" {
		return func() {}
	}
	line := func() string { return describe(status()) }
	if err := notify("READY=1\nSTATUS=" + line()); err != nil {
		log.Warn("failed to notify systemd that the node is ready, so systemd may stop it: check the unit's Type and NotifyAccess", "reason", err)
	}
	stop := make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		updateStatus(line, stop)
		_ = notify("STOPPING=1\nSTATUS=stopping") // on error, systemd still notices the process exit
	}()
	return func() { close(stop); <-ended }
}

// updateStatus sends the status line to systemd whenever it changes, until stop is closed.
func updateStatus(line func() string, stop <-chan struct{}) {
	tick := time.NewTicker(statusEvery)
	defer tick.Stop()
	for sent := ""; ; {
		select {
		case <-stop:
			return
		case <-tick.C:
		}
		if now := line(); now != sent && notify("STATUS="+now) == nil {
			sent = now
		}
	}
}

// describe returns the status line that "systemctl status" displays.
func describe(st replica.Status) string {
	switch st.Master {
	case "":
		return st.Name + " has no master. Next: arakoon status"
	case st.Name:
		return st.Name + " is master"
	}
	return st.Name + " follows " + st.Master
}
