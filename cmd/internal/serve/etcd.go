package serve

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/etcd"
)

// EtcdVersion is the version of etcd that a node reports.
const EtcdVersion = etcd.Version

// EtcdOptions holds the settings of a node that was started with etcd's flags, and has no configuration file.
type EtcdOptions struct {
	Config      *config.Config
	Warnings    []string // logged at startup
	LogToStdout bool     // the console sink is standard output instead of standard error
	// BeforeStart is called once the log is open, and may change Config. If ready is not nil, it is called
	// when the node becomes ready.
	BeforeStart func(*slog.Logger) (ready func() error, err error)
}

// load returns the current configuration.
func (o *NodeOptions) load() (*config.Config, []config.Warning, error) {
	if o.Etcd != nil {
		return o.Etcd.Config, nil, nil
	}
	return config.Load(o.Config)
}

// announceLikeEtcd logs the messages for which scripts wait, as soon as the node is ready. After a conversion, it
// first calls ready and closes started.
func (r *runningNode) announceLikeEtcd(ready func() error, started chan<- struct{}) {
	if r.node.WaitReady(context.Background()) != nil {
		return // the node has stopped
	}
	if ready != nil {
		if err := ready(); err != nil {
			r.log.Error("failed to record the end of the conversion, which the next start repeats", "reason", err)
		}
		close(started)
	}
	r.log.Info("ready to serve client requests")
	for _, address := range r.section.Listen.Etcd {
		message := "serving client traffic securely"
		if slices.Contains(r.file.TLS.Plaintext, address) {
			message = "serving client traffic insecurely; this is strongly discouraged!"
		}
		r.log.Info(message, "address", address)
	}
}

// removalPoll is the interval at which a node checks its status for a removal.
const removalPoll = 200 * time.Millisecond

// removed returns a channel that is closed when a node with etcd's flags has been removed from its cluster, because
// etcd then exits.
func (r *runningNode) removed() <-chan struct{} {
	if r.options.Etcd == nil {
		return nil
	}
	removed := make(chan struct{})
	go func() {
		for !r.stopsWithin(removalPoll) {
			if r.status().RemovedForGood {
				close(removed)
				return
			}
		}
	}()
	return removed
}

func (r *runningNode) stopsWithin(d time.Duration) bool {
	select {
	case <-r.node.Done():
		return true
	case <-time.After(d):
		return false
	}
}
