package offlinecmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/dump"
	"github.com/openvstorage/arakoon-go/cmd/internal/prove"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// CheckDatacentreCommand returns the command "arakoon cluster check-datacentre".
func CheckDatacentreCommand(a *term.App) *cobra.Command {
	var dump string
	var atBase bool
	c := &cobra.Command{
		Use:   "check-datacentre DATACENTRE",
		Short: "Check that one datacentre's files contain every acknowledged update",
		Long: `Read the data directories of all nodes in one datacentre, and report whether they
are certain to contain every acknowledged update. The directories must be on this
machine and the nodes must be stopped. No files are modified.

The report gives the instance (log index) up to which every update is known to be
committed, and the key count and digest of the data at that point. It then lists the
later updates that the nodes have stored, which may or may not have been
acknowledged. With quorum_rule = locality, these two groups together include every
acknowledged update. If the command cannot guarantee this, it prints the reason and
exits with status 9. Typical reasons are a missing or corrupt log, another quorum
rule, or a datacentre that was exempted from the quorum.

To continue the cluster from these files, use "arakoon cluster recover".`,
		Example: `  arakoon cluster check-datacentre west --config cluster.ini
  arakoon cluster check-datacentre west --config cluster.ini -o json`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if connect.ConfigPath(a) == "" {
				return remedy.Wrap(term.UsageErrorf("no configuration file specified"), advice.Option(
					"pass --config FILE, which lists the nodes' directories, or --cluster NAME for a colocated cluster",
					"this command does not apply, because its members have no datacentres"))
			}
			cfg, _, err := connect.LoadNodes(a, connect.ConfigPath(a))
			if err != nil {
				return err
			}
			o, err := proveOptions(cfg, args[0])
			if err != nil {
				return err
			}
			o.Store = datafile.RecoveryOptions(a, cfg)
			p, err := prove.Examine(o)
			if err != nil {
				return err
			}
			defer p.Close()
			if dump != "" {
				a.PrintWarnings([]string{"a dump omits users and roles. To continue the cluster in place, " +
					"use arakoon cluster recover"})
				st := &p.AtThrough
				if atBase {
					st = &p.AtBase
				}
				if err := dumpState(cmd.Context(), a, dump, st); err != nil {
					return err
				}
			}
			return printProof(a, args[0], p)
		},
	}
	c.Flags().StringVar(&dump, "dump", "", "write all keys and values to this file")
	c.Flags().BoolVar(&atBase, "at-base", false, "dump only the updates that are known to be chosen")
	// These flags remain for scripts that were written before "cluster recover" existed.
	c.Flags().Lookup("dump").Hidden = true
	c.Flags().Lookup("at-base").Hidden = true
	return c
}

// proveOptions returns the options for prove.Examine. They list the data directories of all
// configured nodes in datacentre dc.
func proveOptions(cfg *config.Config, dc string) (prove.Options, error) {
	o := prove.Options{ClusterID: cfg.ClusterID, Datacentre: dc}
	var names []string
	for i := range cfg.Nodes {
		n := &cfg.Nodes[i]
		if n.Datacentre == dc {
			o.Nodes = append(o.Nodes, n)
		}
		if n.Datacentre != "" && !slices.Contains(names, n.Datacentre) {
			names = append(names, n.Datacentre)
		}
	}
	if len(o.Nodes) == 0 {
		return o, term.UsageErrorf("no node of %s is in datacentre %s; the datacentres are: %s",
			cfg.File, dc, strings.Join(names, " "))
	}
	return o, nil
}

func dumpState(ctx context.Context, a *term.App, path string, st *prove.State) error {
	to, err := datafile.OpenDumpOutput(ctx, a, path)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(to)
	d, err := dump.NewWriter(a, w)
	if err == nil {
		err = st.Entries(func(key string, value []byte) error { return d.Entry([]byte(key), value) })
	}
	if err == nil {
		err = d.WriteMVCC(st.WalkMVCC)
	}
	if err == nil {
		err = errors.Join(d.End(""), w.Flush())
	}
	return to.Finish(err)
}

// maxListedUndecided is the maximum number of accepted but undecided instances that the text report
// lists.
const maxListedUndecided = 20

func printProof(a *term.App, dc string, p *prove.Proof) error {
	var err error
	if !p.Complete() {
		err = term.Silent(term.ErrIntegrity)
	}
	if a.IsJSON() {
		return errors.Join(a.PrintJSON(proofObject(dc, p)), err)
	}
	w := bufio.NewWriter(a.Stdout)
	where := "datacentre " + dc
	if dc == "" {
		where = "nodes without a datacentre"
	}
	fmt.Fprintf(w, "%s, quorum rule %v\n", where, p.Rule)
	for _, s := range p.Sources {
		if s.LogProblem != "" {
			fmt.Fprintf(w, "  node %s: %s\n", s.Label, s.LogProblem)
			continue
		}
		store := fmt.Sprintf("at %d", s.Checkpoint)
		if s.StoreProblem != "" {
			store = "unusable: " + s.StoreProblem
		}
		fmt.Fprintf(w, "  node %s: committed through %d, accepted through %d, store %s\n", s.Label, s.Commit, s.Last, store)
	}
	printState(w, "chosen through", &p.AtBase)
	updates := 0
	for _, m := range p.Undecided {
		updates += m.Updates
	}
	if len(p.Undecided) == 0 {
		fmt.Fprintln(w, "no later instances were accepted")
	} else {
		fmt.Fprintf(w, "accepted later, possibly chosen: %d instances with %d updates\n", len(p.Undecided), updates)
		for i, m := range p.Undecided {
			if i == maxListedUndecided {
				fmt.Fprintln(w, "  ... (-o json lists all)")
				break
			}
			fmt.Fprintf(w, "  instance %d in ballot %v: %d updates, on %s\n", m.Instance, m.Ballot, m.Updates, strings.Join(m.Nodes, " "))
		}
		printState(w, "including these, through", &p.AtThrough)
	}
	if p.Complete() {
		fmt.Fprintln(w, "assuming that this datacentre was not waived and none of these disks was replaced after they were last written:")
		fmt.Fprintf(w, "COMPLETE: the state after instance %d contains every acknowledged update\n", p.Through)
	}
	for _, d := range p.Doubts {
		fmt.Fprintf(w, "INCOMPLETE: %s\n", d)
	}
	return errors.Join(w.Flush(), err)
}

func printState(w io.Writer, what string, s *prove.State) {
	fmt.Fprintf(w, "%s instance %d: %d keys, content digest %v\n", what, s.Instance, s.Keys, s.Content)
}

func proofObject(dc string, p *prove.Proof) term.Object {
	state := func(s *prove.State) term.Object {
		return term.Object{"instance": s.Instance, "keys": s.Keys, "content_digest": s.Content.String(),
			"chain": s.Chain.String()}
	}
	sources, more := []term.Object{}, []term.Object{}
	for _, s := range p.Sources {
		o := term.Object{"node": s.Label, "commit": s.Commit, "accepted": s.Last, "promised": s.Promised.String(),
			"checkpoint": s.Checkpoint, "store_problem": s.StoreProblem}
		if s.LogProblem != "" {
			o = term.Object{"node": s.Label, "problem": s.LogProblem}
		}
		sources = append(sources, o)
	}
	for _, m := range p.Undecided {
		more = append(more, term.Object{"instance": m.Instance, "ballot": m.Ballot.String(), "updates": m.Updates,
			"nodes": m.Nodes})
	}
	return term.Object{"datacentre": dc, "quorum_rule": p.Rule.String(), "complete": p.Complete(),
		"doubts": term.OrEmpty(p.Doubts), "sources": sources,
		"chosen": state(&p.AtBase), "accepted_above": more, "through": state(&p.AtThrough)}
}
