package server

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/server/native"
)

// handler implements host.Handler. It connects the event loop to the ports and the monitor.
type handler struct{ *Server }

// BeforeFlush implements host.Handler.
func (h handler) BeforeFlush(now core.Time) { h.sampleStore(now) }

// Respond implements host.Handler. A tag is either a callback function or, for a native protocol
// request, a *native.Call. All responses of the replica pass through here, so this is where errors
// get their advice.
func (h handler) Respond(responses []replica.Response) {
	for i := range responses {
		responses[i].Err = remedy.Adapt(advice.Explain(responses[i].Err), h.cfg.EtcdFlags)
		if callback, ok := responses[i].Tag.(func(replica.Response)); ok {
			callback(responses[i])
		}
	}
	native.DeliverResponses(responses)
}

// AfterFlush implements host.Handler.
func (h handler) AfterFlush(now core.Time) (wake core.Time) {
	h.watchers.Published()
	if h.etcd != nil {
		h.etcd.Published()
	}
	h.tenure.observe(now, h.replica.Leads())
	return min(h.tenure.resubmitIfDue(now), h.publishIfDue(now))
}
