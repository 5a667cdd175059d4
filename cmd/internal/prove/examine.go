package prove

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Options specifies the input of Examine. Nodes must list all configured nodes of the datacentre.
type Options struct {
	ClusterID  string
	Datacentre string
	Nodes      []*config.Node
	Store      kvstore.Options // see recovery.Options
}

// Proof is the result of Examine. The caller must close it.
type Proof struct {
	Rule core.Rule
	// Base is the instance up to which every value is known to be chosen.
	Base core.Instance
	// Through is the highest instance that any examined node accepted. If Doubts is empty, no later
	// instance was acknowledged to a client.
	Through core.Instance
	// Undecided describes the instances that were accepted but are not known to be chosen.
	Undecided []recovery.Accepted
	// Sources has one element for each node, whose name is the Label.
	Sources []recovery.Finding
	// Doubts lists the reasons why an acknowledged update may be missing. It is empty if the proof
	// is complete.
	Doubts []string
	// AtBase is the state after the last instance known to be chosen. AtThrough is the state after
	// the last accepted instance.
	AtBase, AtThrough State

	dirs offline.Directories
	plan *recovery.Plan
}

// Close releases the states and closes the underlying files.
func (p *Proof) Close() {
	p.AtBase.release()
	p.AtThrough.release()
	if p.plan != nil {
		p.plan.Close()
	}
	p.dirs.Close()
}

// Complete reports whether the reconstructed state (AtThrough) is proven to contain every
// acknowledged update.
func (p *Proof) Complete() bool { return len(p.Doubts) == 0 }

// Examine reads the directories of the given nodes without modifying them. The nodes must not be
// running. It only returns an error if no state can be reconstructed at all. Lesser problems are
// reported in Proof.Doubts.
func Examine(o Options) (*Proof, error) {
	p := &Proof{}
	err := p.open(&o)
	if err == nil {
		err = p.evaluate(o.Datacentre)
	}
	if err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

func (p *Proof) open(o *Options) (err error) {
	in := recovery.Options{ClusterID: o.ClusterID, Store: o.Store}
	var unavailable []recovery.Finding
	var problems error
	for _, n := range o.Nodes {
		files, err := p.dirs.Node(n)
		if err != nil {
			unavailable = append(unavailable, recovery.Finding{Label: n.Name, LogProblem: err.Error()})
			problems = errors.Join(problems, fmt.Errorf("%s: %w", n.Name, err))
			continue
		}
		in.Sources = append(in.Sources, recovery.Source{Label: n.Name, Files: files})
	}
	if len(in.Sources) == 0 {
		return fmt.Errorf("no log of datacentre %s can be read: %w", o.Datacentre, problems)
	}
	if p.plan, err = recovery.Examine(in); err != nil {
		return errors.Join(err, problems)
	}
	p.Sources = slices.Concat(p.plan.Findings, unavailable)
	return nil
}

// evaluate rebuilds the states, and checks whether any acknowledged update may be missing.
func (p *Proof) evaluate(dc string) (err error) {
	plan := p.plan
	p.Rule = plan.Rule
	p.Base = plan.Chosen
	p.Through = plan.Through
	p.Doubts = plan.Doubts(dc)
	if len(plan.Unreadable) > 0 {
		p.Through = plan.Unreadable[0].From - 1
		p.Doubts = append(p.Doubts, fmt.Sprintf("no copy of instance %v is readable", plan.Unreadable[0]))
	}
	if plan.Merged || p.Through < p.Base {
		return errors.New("cannot rebuild the state, because the files are damaged. Next: run arakoon cluster recover, which shows what can be saved")
	}
	if p.AtBase, err = p.stateAt(p.Base); err != nil {
		return err
	}
	p.AtThrough, err = p.stateAt(p.Through)
	p.Undecided = slices.DeleteFunc(plan.Undecided, func(a recovery.Accepted) bool { return a.Instance > p.Through })
	return err
}

func (p *Proof) stateAt(i core.Instance) (State, error) {
	store, err := p.plan.Rehearse(i)
	if err != nil {
		return State{}, err
	}
	return stateOf(store)
}
