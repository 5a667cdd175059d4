package admin

import (
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// loadStallsAfter is the time without a record after which a load is reported as interrupted. A
// running load records its progress every few seconds.
const loadStallsAfter = time.Minute

// describeLoads converts the unfinished loads for the status of a node.
func describeLoads(loads []kvstore.Load, now time.Time) []clusterinfo.Load {
	described := []clusterinfo.Load{}
	for _, l := range loads {
		described = append(described, clusterinfo.Load{ID: fmt.Sprintf("%016x", l.ID), User: l.User, Source: l.Source, Done: l.Done, Entries: l.Entries,
			Started: l.Started.Time().UTC(), Updated: l.Updated.Time().UTC(), Stalled: now.Sub(l.Updated.Time()) > loadStallsAfter})
	}
	return described
}

// publicLoads is like describeLoads, but omits the numbers of entries and the names of users and
// files.
func publicLoads(loads []kvstore.Load, now time.Time) []clusterinfo.Load {
	described := describeLoads(loads, now)
	for i := range described {
		described[i].User = ""
		described[i].Source = ""
		described[i].Done = 0
		described[i].Entries = 0
	}
	return described
}
