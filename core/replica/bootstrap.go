package replica

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// NewClusterMarker is the name of the file in the log directory that allows a node with
// Config.Core.ExplicitBootstrap to take part in bootstrapping a cluster. Its contents are ignored.
//
// Empty disks are no evidence that a cluster is new: all nodes may have lost their disks, or may
// have started before their disks were mounted. If they then bootstrapped, clients would be served
// an empty database in place of an error. The permission is therefore kept on the disk itself, where
// it is lost together with the data, and the node removes it as soon as it belongs to a cluster.
const NewClusterMarker = "NEW_CLUSTER"

// markerRetry is the pause after a failed attempt to remove the marker.
const markerRetry = time.Second

// marker tracks the removal of the NewClusterMarker file.
type marker struct {
	activityBase
	present bool
	retryAt core.Time
	failure error // error of the last attempt to remove the marker, or nil
}

func (m *marker) describe(_ core.Time, s *Status) {
	if m.failure != nil {
		s.MaintenanceError = "cannot remove the file " + NewClusterMarker + ": " + m.failure.Error()
	}
}

// findMarker reports whether dir contains the NewClusterMarker file.
func findMarker(d disk.Disk, dir string) (bool, error) {
	names, err := d.List(path.Clean(dir))
	return slices.Contains(names, NewClusterMarker), err
}

// AllowBootstrap gives this process the permission that the NewClusterMarker file would give. The
// permission does not survive a restart. The Response is delivered immediately. Its error is a
// *Refused if the node has ever belonged to a cluster, or is restricted to one.
func (r *Replica) AllowBootstrap(now core.Time, tag any) {
	if r.node.NeedsBootstrapPermission() {
		r.step(now, core.AllowBootstrap{})
	}
	response := Response{Tag: tag}
	if !r.node.MayBootstrap() {
		response.Err = &Refused{Reason: core.ReasonRefused, Text: "the node has data of an existing cluster, or its configuration file sets cluster_incarnation"}
	}
	r.respond(response)
}

// Called processes a call that the host has seen in a handshake (see core.Called). If this node has bootstrapped
// a cluster by itself, a call from another cluster raises an incident.
func (r *Replica) Called(now core.Time, c core.Called) {
	r.step(now, c)
	r.incidents.noteSolitude(now)
	if c.KnowsDisk || !r.node.FoundedAlone() || r.node.Obsolete() {
		return
	}
	// The constant ID keeps a caller that invents names from displacing other incidents.
	r.incidents.record(now, Incident{Kind: IncidentCalled, ID: r.node.Cluster().String(), Text: fmt.Sprintf(
		"%q, a node of another cluster, has called this node as a member. If this node has lost an earlier disk, "+
			"its store lacks the data of that cluster. Otherwise that cluster uses an outdated address", c.Name)})
}

// due returns the time at which to remove the marker, or core.Never. The marker must
// remain until the genesis is durable, so that a bootstrap can continue after a crash.
func (m *marker) due(core.Time) core.Time {
	if !m.present || m.busy() || m.r.node.Cluster().IsZero() {
		return core.Never
	}
	return m.retryAt
}

// start starts a job that durably removes the marker, if one is due.
func (m *marker) start(now core.Time) {
	if now < m.due(now) {
		return
	}
	var err error
	run := func() {
		err = m.r.disk.Remove(path.Join(m.r.cfg.Dir, NewClusterMarker))
		if err == nil || errors.Is(err, disk.ErrNotExist) {
			err = m.r.disk.SyncDir(path.Clean(m.r.cfg.Dir))
		}
	}
	m.startSideJob(sideWork, JobMaintenance, run, func(now core.Time) {
		m.present = err != nil
		m.failure = err
		m.retryAt = now.Add(markerRetry)
	})
}
