package recovery

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// source is a Source whose files have been examined.
type source struct {
	Source
	log *tlog.Salvaged // nil if there is no readable log
	// commit is the instance up to which the log's entries hold the chosen values.
	commit core.Instance
	images []image
	// store is the newest checkpoint of the store file, or nil if it is unusable.
	store *image
}

// image describes one checkpoint in a store file.
type image struct {
	label     string
	file      replica.File
	older     bool // the older of the file's two checkpoints
	isCopy    bool // the file is a copy of the node's store, which may be much older
	installed bool // the checkpoint came from a snapshot
	applied   core.Instance
	owner     core.Incarnation
	cluster   core.Incarnation
	setting   []byte
	fence     core.Ballot
	chain     kvstore.Chain
}

func (s *source) close() {
	if s.log != nil {
		s.log.Close()
	}
}

func (p *Plan) openImage(m *image) (*kvstore.Store, error) {
	opts := p.opts.Store
	opts.Disk = m.file.Disk
	opts.Path = m.file.Path
	return kvstore.OpenReadOnly(opts, m.older)
}

// openSources examines the stores, and then indexes the logs from the oldest of them.
func (p *Plan) openSources() error {
	p.Findings = make([]Finding, len(p.opts.Sources))
	var checkpoints []core.Instance
	for k, in := range p.opts.Sources {
		s := &source{Source: in}
		p.sources = append(p.sources, s)
		p.Findings[k].Label = in.Label
		if err := p.findImages(s, &p.Findings[k]); err != nil {
			return fmt.Errorf("%s: %w", s.Label, err)
		}
		if s.store != nil {
			checkpoints = append(checkpoints, s.store.applied)
		}
	}
	if len(checkpoints) == 0 {
		return p.indexLogs(0)
	}
	return p.indexLogs(slices.Min(checkpoints))
}

func (p *Plan) findImages(s *source, f *Finding) error {
	for k, file := range s.Files.Stores {
		current, err := kvstore.CurrentPath(file.Disk, file.Path)
		if err != nil {
			return err
		}
		file.Path = current
		for _, older := range []bool{false, true} {
			m := image{label: s.Label, file: file, older: older, isCopy: k > 0}
			problem, err := p.describe(&m)
			if err != nil {
				return err
			}
			if problem == "" {
				s.images = append(s.images, m)
			}
			if m.isCopy || older {
				continue
			}
			f.StoreProblem = problem
			if problem == "" {
				f.Checkpoint = m.applied
				s.store = &m
			}
		}
	}
	return nil
}

// describe fills in m from its file, or returns the reason why the checkpoint is unusable.
func (p *Plan) describe(m *image) (problem string, err error) {
	store, err := p.openImage(m)
	switch {
	case errors.Is(err, disk.ErrNotExist):
		return "there is no store file", nil
	case tree.IsUnreadable(err), errors.Is(err, tree.ErrForeign):
		return err.Error(), nil
	case err != nil:
		return "", err
	}
	m.applied = store.Applied()
	m.owner = store.Owner()
	m.installed = store.Installed()
	m.cluster = store.Cluster()
	m.setting = store.LogState().Setting
	m.fence = store.LogState().Fence
	m.chain = store.Chain()
	if m.owner.IsZero() {
		problem = "the file is a backup, which contains no users"
	}
	return problem, store.Close()
}

// indexLogs reads the logs and indexes their entries above the given instance.
func (p *Plan) indexLogs(above core.Instance) error {
	p.indexedAbove = above
	for k, s := range p.sources {
		s.close()
		f := &p.Findings[k]
		log, err := tlog.Salvage(s.Files.Log, s.Files.LogDir, above)
		if errors.Is(err, disk.ErrNotExist) {
			f.LogProblem = "there is no readable log"
			continue
		}
		if err != nil {
			return fmt.Errorf("%s: %w", s.Label, err)
		}
		s.log = log
		s.commit = log.Commit
		// The commit index on disk can lag behind a checkpoint that was made from this log. If the log
		// is an older copy, replay notices that it does not lead to the checkpoint.
		if m := s.store; m != nil && m.owner == log.Incarnation && !m.installed && m.applied <= log.Last {
			s.commit = max(s.commit, m.applied)
		}
		f.Node = log.Node
		f.Commit = s.commit
		f.Last = log.Last
		f.Promised = log.Promised
		f.Obsolete = log.Forgotten.MarksObsolete()
		f.Conflict = log.Forgotten.MarksConflict()
		f.Yielded = log.Forgotten.MarksYielded()
		f.Gaps = log.Gaps
	}
	return nil
}

// identify determines the old cluster, and checks that all files belong to it.
func (p *Plan) identify() error {
	first := ""
	belongs := func(what string, cluster core.Incarnation) error {
		if p.Cluster.IsZero() {
			p.Cluster = cluster
			first = what
		}
		if cluster.IsZero() || cluster == p.Cluster {
			return nil
		}
		return fmt.Errorf("%w: %s has cluster_incarnation %v, but %s has %v. Next: leave out one of them", ErrConflict, first, p.Cluster, what, cluster)
	}
	for _, s := range p.sources {
		if s.log != nil && s.log.ClusterID != p.opts.ClusterID {
			return fmt.Errorf("%w: the log in %s belongs to cluster %q, not to %q", ErrConflict, s.Label, s.log.ClusterID, p.opts.ClusterID)
		}
		if s.log != nil && s.log.Genesis != nil {
			p.genesis = s.log.Genesis
			if err := belongs("the log in "+s.Label, p.genesis.Cluster); err != nil {
				return err
			}
		}
		if s.store != nil {
			if err := belongs("the store in "+s.Label, s.store.cluster); err != nil {
				return err
			}
		}
	}
	for _, s := range p.sources {
		// A copy of the store may have been left behind by an earlier cluster.
		s.images = slices.DeleteFunc(s.images, func(m image) bool {
			return m.isCopy && (m.cluster.IsZero() || belongs("the copy of the store in "+s.Label, m.cluster) != nil)
		})
		p.setting = core.NewestSetting(p.setting, s.setting())
		p.Chosen = max(p.Chosen, s.chosen())
		if s.log != nil {
			p.Through = max(p.Through, s.log.Last)
		}
	}
	p.Through = max(p.Through, p.Chosen)
	if p.Through == 0 {
		return fmt.Errorf("there is nothing to recover: %s. Next: run arakoon status, which names the node to recover from", p.problems())
	}
	if p.genesis == nil {
		p.genesis = &core.Genesis{ClusterID: p.opts.ClusterID, Cluster: p.Cluster, Rule: p.opts.Rule}
	}
	p.Rule = p.genesis.Rule
	return nil
}

// setting returns the newest encoded core.Setting in the source's files.
func (s *source) setting() (newest []byte) {
	if s.log != nil {
		newest = s.log.Setting
	}
	for _, m := range s.images {
		newest = core.NewestSetting(newest, m.setting)
	}
	return newest
}

// branch returns the source's lineage, and the instance up to which that is known to be complete.
func (s *source) branch() core.Branch {
	setting := decoded(s.setting())
	h := core.Branch{Commit: setting.Instance, Lineage: setting.Lineage}
	if s.log != nil && !s.log.SettingLost {
		h.Commit = max(h.Commit, s.log.Commit)
	}
	for _, m := range s.images {
		h.Commit = max(h.Commit, m.applied)
	}
	return h
}

// chosen returns the highest instance that the source knows to be chosen.
func (s *source) chosen() core.Instance {
	i := s.commit
	for _, m := range s.images {
		i = max(i, m.applied)
	}
	return i
}

func (p *Plan) problems() string {
	var list []string
	for k, f := range p.Findings {
		list = append(list, fmt.Sprintf("%s: %s, and %s", f.Label, cmp.Or(f.LogProblem, p.sources[k].describeEntries()), cmp.Or(f.StoreProblem, "the store is empty")))
	}
	return strings.Join(list, "; ")
}

func (s *source) describeEntries() string {
	switch {
	case s.log == nil || s.log.Last == 0:
		return "the log is empty"
	case s.log.Last < s.log.Base:
		return fmt.Sprintf("the log continues after instance %d and holds no entry yet", s.log.Last)
	}
	return fmt.Sprintf("the log holds only instances %d to %d", s.log.Base, s.log.Last)
}

// compareBranches returns ErrConflict if two sources disagree about a chosen value. Merging them
// would apply the updates of one branch on top of the other.
func (p *Plan) compareBranches() error {
	for k, a := range p.sources {
		for _, b := range p.sources[k+1:] {
			from, err := p.firstDifference(a, b)
			if err != nil {
				return err
			}
			if from != 0 {
				return conflictError(a.Label, b.Label, from)
			}
		}
	}
	return nil
}

func conflictError(a, b string, at core.Instance) error {
	return fmt.Errorf("%w: %s and %s differ at instance %d, so one of them continued from an older copy. Next: decide which history to keep, and leave out the other",
		ErrConflict, a, b, at)
}

// firstDifference returns an instance at which the branches of two sources differ, or 0 if it finds
// none.
func (p *Plan) firstDifference(a, b *source) (core.Instance, error) {
	if from, conflict := a.branch().Conflict(b.branch()); conflict {
		return from, nil
	}
	for _, x := range a.images {
		for _, y := range b.images {
			if x.applied == y.applied && x.chain != y.chain {
				return x.applied, nil
			}
		}
	}
	if a.log == nil || b.log == nil {
		return 0, nil
	}
	for i := max(p.indexedAbove+1, a.log.Base, b.log.Base); i <= min(a.log.Last, b.log.Last); i++ {
		x := a.report(i)
		y := b.report(i)
		if !x.mustEqual(y) {
			continue
		}
		v, errA := a.log.Value(i)
		w, errB := b.log.Value(i)
		if err := errors.Join(errA, errB); err != nil {
			return 0, err
		}
		if !bytes.Equal(v, w) {
			return i, nil
		}
	}
	return 0, nil
}
