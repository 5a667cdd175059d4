package prove

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/offline"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Node specifies the location of one node's files.
type Node struct {
	Name       string
	LogDir     string
	ArchiveDir string // directory of the compressed segments, or empty for LogDir
	StoreDir   string
	StoreFile  string // name of the store file in StoreDir
}

// Options specifies the input of Examine. Nodes must list all configured nodes of the datacentre.
type Options struct {
	ClusterID  string
	Datacentre string
	Nodes      []Node
	Functions  command.Functions // user functions that the nodes run with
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
	Undecided []Accepted
	Sources   []Source
	// Doubts lists the reasons why an acknowledged update may be missing. It is empty if the proof
	// is complete.
	Doubts []string
	// AtBase is the state after the last instance known to be chosen. AtThrough is the state after
	// the last accepted instance.
	AtBase, AtThrough State

	nodes   []*openedNode
	setting []byte // the newest encoded core.Setting that is known to be chosen
}

// Accepted describes a value that was accepted but is not known to be chosen.
type Accepted struct {
	Instance core.Instance
	Ballot   core.Ballot
	Updates  int      // number of client updates, or 0 for a control entry or a fenced batch
	Nodes    []string // nodes that accepted the value in Ballot
}

// Source summarizes the log and the store of one examined node.
type Source struct {
	Node         string
	Commit       core.Instance
	Last         core.Instance // last accepted instance
	Promised     core.Ballot
	Checkpoint   core.Instance // instance of the store's checkpoint, or 0 if there is none
	StoreProblem string        // why the store is unusable, or empty if it is usable
	LogProblem   string        // why the log is unusable, or empty if it is usable
}

// Close releases the states and closes the underlying files.
func (p *Proof) Close() {
	p.AtBase.release()
	p.AtThrough.release()
	for _, h := range p.nodes {
		h.close()
	}
	p.nodes = nil
}

// Complete reports whether the reconstructed state (AtThrough) is proven to contain every
// acknowledged update.
func (p *Proof) Complete() bool { return len(p.Doubts) == 0 }

func (p *Proof) doubt(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(p.Doubts, text) {
		p.Doubts = append(p.Doubts, text)
	}
}

// openedNode holds the open log and store of a node whose log is readable.
type openedNode struct {
	name   string
	log    *tlog.Log
	opened *tlog.Opened
	disk   *offline.Disk

	store     *kvstore.Store
	storeDisk *offline.Disk // nil if the store started empty and is kept in memory
	// storeProblem is the error from opening an existing store file, or nil.
	storeProblem error
}

func (h *openedNode) close() {
	_ = h.log.Close() // read-only
	h.disk.Close()
	_ = h.store.Close() // read-only
	if h.storeDisk != nil {
		h.storeDisk.Close()
	}
}

// Examine reads the directories of the given nodes without modifying them. The nodes must not be
// running. It only returns an error if no state can be reconstructed at all. Lesser problems are
// reported in Proof.Doubts.
func Examine(o Options) (*Proof, error) {
	p := &Proof{}
	for i := range o.Nodes {
		p.open(&o, &o.Nodes[i])
	}
	if err := p.evaluate(&o); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// open opens the files of one node and records the result in p.Sources.
func (p *Proof) open(o *Options, n *Node) {
	h, err := openNode(o, n)
	if err != nil {
		p.Sources = append(p.Sources, Source{Node: n.Name, LogProblem: err.Error()})
		return
	}
	p.nodes = append(p.nodes, h)
	p.setting = core.NewestSetting(p.setting, h.opened.Restored.Setting)
	problem := ""
	if h.storeProblem != nil {
		problem = h.storeProblem.Error()
	}
	p.Sources = append(p.Sources, Source{StoreProblem: problem, Node: h.name, Commit: h.opened.Restored.Commit, Checkpoint: h.store.Applied(),
		Last: max(h.opened.Last, h.opened.Restored.Commit), Promised: h.opened.Restored.Promised})
}

// evaluate merges the logs of the opened nodes, rebuilds the state, and checks whether any
// acknowledged update may be missing.
func (p *Proof) evaluate(o *Options) error {
	genesis := findGenesis(p.nodes)
	if genesis == nil {
		return fmt.Errorf("no log of datacentre %s can be read: %s", o.Datacentre, p.problems())
	}
	p.Rule = genesis.Rule
	above := p.merge(p.nodes)
	if err := p.replay(above); err != nil {
		return err
	}
	p.checkSettings(o.Datacentre, genesis, above)
	return nil
}

func (p *Proof) problems() string {
	var list []string
	for _, s := range p.Sources {
		if s.LogProblem != "" {
			list = append(list, s.Node+": "+s.LogProblem)
		}
	}
	if len(list) == 0 {
		return "the cluster was never bootstrapped"
	}
	return strings.Join(list, "; ")
}

// openNode opens a node's store and runs the normal recovery procedure on its log.
func openNode(o *Options, n *Node) (*openedNode, error) {
	if err := checkStopped(n.LogDir); err != nil {
		return nil, err
	}
	store, storeDisk, err := openStore(o, n)
	// Continue with an empty store if the file is unusable, because another node's store may be
	// sufficient.
	if err != nil {
		store = kvstore.New(kvstore.Options{Functions: o.Functions})
		storeDisk = nil
	}
	h := &openedNode{name: n.Name, store: store, storeDisk: storeDisk, storeProblem: err}
	if err := h.openLog(o, n); err != nil {
		_ = store.Close() // read-only
		if storeDisk != nil {
			storeDisk.Close()
		}
		return nil, err
	}
	return h, nil
}

// openStore opens a node's store at its latest checkpoint. If there is no store file, it returns an
// empty in-memory store, and the logs must then contain every entry.
func openStore(o *Options, n *Node) (*kvstore.Store, *offline.Disk, error) {
	if _, err := os.Stat(filepath.Join(n.StoreDir, n.StoreFile)); errors.Is(err, os.ErrNotExist) {
		return kvstore.New(kvstore.Options{Functions: o.Functions}), nil, nil
	}
	d, err := offline.Open(n.StoreDir, "")
	if err != nil {
		return nil, nil, err
	}
	s, err := kvstore.Open(kvstore.Options{Disk: d, Path: n.StoreFile, Functions: o.Functions})
	if err != nil {
		d.Close()
		return nil, nil, err
	}
	return s, d, nil
}

func (h *openedNode) openLog(o *Options, n *Node) error {
	d, err := offline.Open(n.LogDir, n.ArchiveDir)
	if err != nil {
		return err
	}
	// Check that the log exists, because recovery would otherwise create a new one.
	if _, err := d.Open("ID"); err != nil {
		d.Close()
		return fmt.Errorf("there is no log in %s: %w", n.LogDir, err)
	}
	options := tlog.Options{Dir: ".", ClusterID: o.ClusterID, Node: n.Name, Rand: random}
	options.SetStateMachine(h.store)
	h.log, h.opened, err = tlog.Open(d, options)
	if err == nil && h.storeDisk != nil {
		err = h.store.Bind(h.opened.Incarnation) // fails if the store belongs to a different log
	}
	if err != nil {
		d.Close()
		return err
	}
	h.disk = d
	return nil
}

// random fills b from the system's random number generator, which cannot fail on Linux.
func random(b []byte) { _, _ = rand.Read(b) }

// findGenesis returns the cluster's bootstrap (genesis) record from the first node that has one, or
// nil if no node does.
func findGenesis(holders []*openedNode) *core.Genesis {
	for _, h := range holders {
		if h.opened.Restored.Genesis != nil {
			return h.opened.Restored.Genesis
		}
	}
	return nil
}

// merge combines the logs of the nodes and sets p.Base, p.Through and p.Undecided. For each
// undecided instance, it returns the accepted entry with the highest ballot.
func (p *Proof) merge(holders []*openedNode) map[core.Instance]core.Entry {
	for _, h := range holders {
		p.Base = max(p.Base, h.opened.Restored.Commit)
	}
	best := map[core.Instance]core.Entry{}
	held := map[core.Instance][]string{}
	for _, h := range holders {
		for _, e := range h.opened.Restored.Entries {
			if e.Instance <= p.Base {
				continue
			}
			switch was, known := best[e.Instance]; {
			case !known || was.Ballot.Less(e.Ballot):
				best[e.Instance] = e
				held[e.Instance] = []string{h.name}
			case was.Ballot == e.Ballot:
				held[e.Instance] = append(held[e.Instance], h.name)
			}
		}
	}
	p.Through = p.Base
	for {
		e, known := best[p.Through+1]
		if !known {
			return best
		}
		p.Through++
		updates, err := e.Value.Updates()
		if err != nil {
			updates = nil // a value that cannot be decoded as updates changes no keys
		}
		p.Undecided = append(p.Undecided, Accepted{e.Instance, e.Ballot, len(updates), held[e.Instance]})
	}
}

// checkStopped returns an error if dir does not exist or a running node has locked it.
func checkStopped(dir string) error {
	running, err := offline.Running(dir)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("directory %s does not exist", dir)
	case err != nil:
		return err
	case running:
		return fmt.Errorf("a node is running in %s: stop it first", dir)
	default:
		return nil
	}
}
