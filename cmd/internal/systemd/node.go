package systemd

import (
	"log/slog"
	"time"

	"github.com/openvstorage/arakoon-go/core/replica"
)

// statusEvery is the interval at which the systemd status line is refreshed.
const statusEvery = time.Second

// startExtension is the time for which a starting node asks systemd to wait, at every statusEvery.
const startExtension = time.Minute

// Announce notifies systemd that the node is ready as soon as the channel ready is closed, and keeps its status line
// up to date. The caller must call the returned function when the node begins to shut down.
func Announce(status func() replica.Status, ready <-chan struct{}, log *slog.Logger) (stopping func()) {
	if socket() == "" {
		return func() {}
	}
	line := func() string { return describe(status()) }
	stop := make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if awaitReady(line, ready, stop) {
			if err := notify("READY=1\nSTATUS=" + line()); err != nil {
				log.Warn("failed to notify systemd that the node is ready, so systemd may stop it: check the unit's Type and NotifyAccess", "reason", err)
			}
			updateStatus(line, stop)
		}
		_ = notify("STOPPING=1\nSTATUS=stopping") // on error, systemd still notices the process exit
	}()
	return func() { close(stop); <-ended }
}

// awaitReady keeps systemd waiting until ready is closed. It returns false if stop is closed first.
func awaitReady(line func() string, ready, stop <-chan struct{}) bool {
	for tick := time.Tick(statusEvery); ; {
		select {
		case <-ready:
			return true
		case <-stop:
			return false
		case <-tick:
			ExtendStart(line(), startExtension)
		}
	}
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
