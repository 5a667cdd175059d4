package archive

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
)

// blockedError reports a destination to which the cluster must not write until an operator has acted.
// Its text follows the name of the destination.
type blockedError struct {
	text        string
	next        remedy.Step
	wrongMarker bool
	// foreign is true if the archive belongs to another cluster. There is then no point in keeping
	// entries for it.
	foreign bool
}

func (e *blockedError) Error() string { return remedy.Message{Problem: e.text, Next: e.next}.String() }

// NextStep implements remedy.Error.
func (e *blockedError) NextStep() remedy.Step { return e.next }

func asBlocked(err error) *blockedError {
	blocked, _ := errors.AsType[*blockedError](err)
	return blocked
}

var (
	backupInit   = remedy.Command("arakoon backup init")
	sharedAdvice = remedy.Do("check that the destination is mounted, and that all nodes use the same shared one. "+
		"If it is new or was emptied on purpose, run %s", backupInit)
	foreignAdvice = remedy.Do("give this cluster a backup_destination of its own, restart the nodes one by one, and run %s", backupInit)
)

func foreignError(what, clusterID string, cluster core.Incarnation) *blockedError {
	return &blockedError{foreign: true, next: foreignAdvice,
		text: fmt.Sprintf("%s another cluster (%s, incarnation %v), so nothing is written to it", what, clusterID, cluster)}
}

func takenError(writer *core.Genesis) *blockedError {
	return &blockedError{foreign: true,
		text: fmt.Sprintf("has been taken over by another cluster (%s, incarnation %v), so nothing is written to it",
			writer.ClusterID, writer.Cluster),
		next: remedy.Do("decide which of the two clusters to keep. To keep this one, stop the other and run %s. "+
			"To keep both, give this cluster a backup_destination of its own first", backupInit)}
}

// readIntactMarker is like ReadMarker, but returns a *blockedError for a damaged marker.
func readIntactMarker(b Bucket) (*Marker, error) {
	m, err := ReadMarker(b)
	if damage := asDamage(err); damage != nil {
		return nil, &blockedError{wrongMarker: true, text: fmt.Sprintf("cannot be identified, because its %v", damage),
			next: remedy.Do("delete that object and run %s", backupInit)}
	}
	return m, err
}

// checkMarker returns a *blockedError unless the destination has the marker with the given ID.
//
// Every job calls it before it changes the archive. A shared directory that is not mounted would
// otherwise receive objects that no other node can see.
func checkMarker(b Bucket, id core.Incarnation) error {
	m, err := readIntactMarker(b)
	switch {
	case errors.Is(err, ErrNotFound):
		return &blockedError{wrongMarker: true, text: "has no marker file, so this node writes nothing to it", next: sharedAdvice}
	case err != nil:
		return err
	case m.ID != id:
		return &blockedError{wrongMarker: true, next: sharedAdvice,
			text: fmt.Sprintf("has a different marker file (%v of cluster %s, expected %v), so this node writes nothing to it",
				m.ID, m.ClusterID, id)}
	default:
		return nil
	}
}

// owns reports whether the cluster with genesis g may use an archive of the given cluster. A clone has
// no ancestors, so it never uses the archive of its original.
func owns(g *core.Genesis, cluster core.Incarnation) bool {
	return g.Cluster == cluster || g.Ancestor(cluster) != nil
}

// claimMarker adopts the marker of the destination or creates one with the ID fresh, and returns its
// ID. It replaces the lost marker of an existing archive only if an operator has requested that.
func claimMarker(b Bucket, g *core.Genesis, fresh core.Incarnation, requested bool) (core.Incarnation, error) {
	m, err := readIntactMarker(b)
	if errors.Is(err, ErrNotFound) {
		m = &Marker{ID: fresh, ClusterID: g.ClusterID, Cluster: g.Cluster}
		if len(g.Ancestors) > 0 { // the recovery may be given up, and the original cluster must then be able to use the archive
			m.Cluster = g.Ancestors[0].Cluster
		}
		err = createMarker(b, g, m, requested)
	}
	if err != nil {
		return core.Incarnation{}, err
	}
	if !owns(g, m.Cluster) {
		blocked := foreignError("belongs to", m.ClusterID, m.Cluster)
		blocked.wrongMarker = true
		return core.Incarnation{}, blocked
	}
	return m.ID, nil
}

func createMarker(b Bucket, g *core.Genesis, m *Marker, requested bool) error {
	timelines, err := listTimelines(b)
	if err != nil {
		return err
	}
	if len(timelines) > 0 && !requested {
		return &blockedError{wrongMarker: true, text: "holds backups but has no marker file",
			next: remedy.Do("if they are backups of this cluster, run %s", backupInit)}
	}
	if len(timelines) > 0 {
		start, err := ReadStart(b, timelines[len(timelines)-1])
		if err != nil {
			return err
		}
		if !owns(g, start.Genesis.Cluster) {
			return foreignError("holds the backups of", start.Genesis.ClusterID, start.Genesis.Cluster)
		}
	}
	return Put(b, MarkerName, m.Encode())
}
