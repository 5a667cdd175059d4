package systemd

import (
	"log/slog"
	"time"

	"github.com/openvstorage/arakoon-go/core/replica"
)

// statusEvery is how often the status line is compared with the node.
const statusEvery = time.Second

// Announce says that a node is ready, keeps its status line up to date, and returns the function
// that says that it stops. Ready means that ports and files are open: if it meant a master, the
// first node of a cluster could never finish its start.
func Announce(status func() replica.Status, log *slog.Logger) (stopping func()) {
	if socket() == "" {
		return func() {}
	}
	line := func() string { return describe(status()) }
	if err := notify("READY=1\nSTATUS=" + line()); err != nil {
		log.Warn("systemd was not told that the node is ready, and may end it; check the unit's Type and NotifyAccess", "reason", err)
	}
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		updateStatus(line, stop)
		_ = notify("STOPPING=1\nSTATUS=stopping") // the end of the process says it too
	}()
	return func() { close(stop); <-ended }
}

// updateStatus sends the line whenever it has changed, until stop is closed.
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

// describe is the line that "systemctl status" shows.
func describe(st replica.Status) string {
	switch st.Master {
	case "":
		return st.Name + " knows no master; look with: arakoon status"
	case st.Name:
		return st.Name + " is master"
	}
	return st.Name + " follows " + st.Master
}
