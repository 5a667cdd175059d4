package recovery

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// SurvivingData describes what is still readable in the files of a node that cannot open them.
type SurvivingData struct {
	Node    string
	Cluster core.Incarnation // zero if no file records it
	Chosen  core.Instance    // highest instance that the files show to be chosen
}

// ExamineSurvivingData reads the first source of o without modifying it. Only o.ClusterID, o.Sources,
// o.Store and o.Survivor.Name are used.
func ExamineSurvivingData(o Options) (SurvivingData, error) {
	p := &Plan{opts: o}
	defer p.Close()
	if err := p.openSources(); err != nil {
		return SurvivingData{}, err
	}
	if err := p.identify(); errors.Is(err, ErrConflict) { // files without any data are no obstacle here
		return SurvivingData{}, err
	}
	return SurvivingData{Node: o.Survivor.Name, Cluster: p.Cluster, Chosen: p.Chosen}, nil
}

// ClusterOf returns the cluster that the log or the store of a node records, or zero if neither is readable
// and records one. It does not modify any file.
func ClusterOf(files replica.Files) core.Incarnation {
	p := &Plan{opts: Options{Sources: []Source{{Files: files}}}}
	defer p.Close()
	if err := p.openSources(); err != nil {
		return core.Incarnation{}
	}
	switch s := p.sources[0]; {
	case s.log != nil && s.log.Genesis != nil:
		return s.log.Genesis.Cluster
	case s.store != nil:
		return s.store.cluster
	}
	return core.Incarnation{}
}

// Errors returned by SurvivingData.Dispensable.
var (
	// ErrNoMajority means that the other nodes are not known to form an intact majority.
	ErrNoMajority = errors.New("no intact majority of the other nodes has responded")
	// ErrOtherBranch means that a master is serving, but may lack data that the files hold.
	ErrOtherBranch = errors.New("the files may hold updates that the running cluster lacks")
)

// Dispensable returns the response of a master that has made the files unnecessary, so that the node may
// set them aside and rejoin empty. Otherwise it returns ErrNoMajority or ErrOtherBranch.
//
// A serving master is not enough, because its lease may date from before this node stopped. If that
// master then failed, the files might hold the only copy of an acknowledged update, under names that
// Examine does not read. An intact majority without this node shares a voter with every quorum that
// has acknowledged an update, and its master has recovered or proposed all of them.
//
// The master may also belong to a successor of the node's cluster, in which the files can never be
// used again. See [SurvivingData.MayPrecede]. The survivor of that cluster counts as its master while it
// waits for voters, because it may be waiting for this node.
func (m SurvivingData) Dispensable(responses []Response) (master Response, err error) {
	k := slices.IndexFunc(responses, func(r Response) bool { return r.Serving && r.Node != m.Node })
	if k < 0 {
		k = slices.IndexFunc(responses, func(r Response) bool { return r.AwaitsVoters && m.MayPrecede(r) })
	}
	if k < 0 {
		return Response{}, ErrNoMajority
	}
	serving := responses[k]
	if !m.Cluster.IsZero() && serving.Cluster != m.Cluster.String() && !m.MayPrecede(serving) {
		return Response{}, fmt.Errorf("%w: they have cluster_incarnation %v, but master %s has %s", ErrOtherBranch, m.Cluster, serving.Node, serving.Cluster)
	}
	if serving.Applied < m.Chosen {
		return Response{}, fmt.Errorf("%w: they reach instance %d, but master %s is at %d", ErrOtherBranch, m.Chosen, serving.Node, serving.Applied)
	}
	var intact []string
	for _, r := range responses {
		if r.Votes && r.Cluster == serving.Cluster && r.Node != m.Node && !slices.Contains(intact, r.Node) {
			intact = append(intact, r.Node)
		}
	}
	if len(intact) < serving.Majority {
		return Response{}, ErrNoMajority
	}
	return serving, nil
}

// MayPrecede reports whether the files may belong to a cluster from which the master's cluster was
// recovered. Damaged files cannot prove that the recovery kept all of their updates.
func (m SurvivingData) MayPrecede(master Response) bool {
	if m.Cluster.IsZero() {
		return len(master.Ancestors) > 0
	}
	return slices.Contains(master.Ancestors, m.Cluster.String())
}
