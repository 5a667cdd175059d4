package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/bulk"
	"github.com/openvstorage/arakoon-go/cmd/internal/changelist"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

const (
	maxUndoBytes     = 512 << 20 // see changelist.Mistake.MaxBytes
	archivePollPause = 250 * time.Millisecond
	rollBackAdvice   = "roll back the prefix with arakoon backup export and arakoon load"
)

func backupUndoCommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "undo INSTANCE[-INSTANCE]",
		Short: "Revert a mistaken update in the running cluster, and keep later writes",
		Long: `Revert the update that "backup changes" lists as INSTANCE, such as 1042 or 1042.3.
Without --yes, this is a dry run. It counts the keys that the undo would create,
overwrite and delete, by the user who made the reverted change. Changes of users,
roles and members cannot be undone.

A range reverts the changes under --prefix, in one key space. If several users made
them, the command changes nothing and exits with status 2 until you choose with --by.
Clients without a user are all "anonymous", and "(master)" makes leases expire. To
tell the clients of one user apart, use --operation. All other updates are kept.

A key is restored if the archive shows no later write or deletion, and the key is
still as the mistake left it. A key that has its old value is left alone, so an
interrupted undo can be repeated. The other keys are listed, and with --yes the exit
status is then 4. A change that is made and reverted after the end of the archive
cannot be seen.

The command waits for the archive to catch up, and replays it like "backup changes".`,
		Example: `  arakoon backup undo 1042
  arakoon backup undo 1042-1090 --prefix /registry/ --etcd --by job --operation delete`,
		Args: cobra.ExactArgs(1),
	}
	u := &undo{a: a, flags: addReplayFlags(c)}
	prefix := c.Flags().String("prefix", "", "revert only the keys with this `prefix`")
	c.Flags().StringArrayVar(&u.mistake.Authors, "by", nil, "revert only the updates of this `user`; may be repeated")
	c.Flags().StringArrayVar(&u.mistake.Operations, "operation", nil,
		"revert only the updates with this `operation`, such as delete; may be repeated")
	c.Flags().BoolVar(&u.reverter.Write, "yes", false, "create, overwrite and delete the keys")
	c.Flags().BoolVar(&u.reverter.Detach, "detach", false, "restore keys whose lease has ended, as keys that never expire")
	c.Flags().BoolVar(&u.reverter.Leases, "leases", false, "include keys whose lease still exists, which may be locks")
	c.Flags().BoolVar(&u.allowStale, "allow-stale", false, "use an archive that lags behind the cluster")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		u.spaceGiven = c.Flags().Changed("etcd")
		if err := u.parse(args[0], *prefix, c.Flags().Changed("prefix")); err != nil {
			return err
		}
		return connect.WithKnownCluster(a, func(c *client.Client, _ *config.Config) error {
			return u.run(cmd.Context(), c)
		})
	}
	return c
}

// undo is one run of "backup undo".
type undo struct {
	a          *term.App
	flags      *replayFlags
	allowStale bool
	spaceGiven bool // whether --etcd was given; a single update does not need the flag
	mistake    changelist.Mistake
	reverter   bulk.Reverter
}

// mistakeSyntax matches one or two positions. The numbers are too short to overflow.
var mistakeSyntax = regexp.MustCompile(`^(\d{1,18})(?:\.(\d{1,9}))?(?:-(\d{1,18})(?:\.(\d{1,9}))?)?$`)

func (u *undo) parse(argument, prefix string, hasPrefix bool) (err error) {
	parts := mistakeSyntax.FindStringSubmatch(argument)
	if parts == nil || parts[3] != "" && !hasPrefix {
		return term.UsageErrorf("%q: expected an INSTANCE as arakoon backup changes lists it, such as 1042 or 1042.3, "+
			"or a range such as 1042-1090 together with --prefix", argument)
	}
	u.mistake = changelist.Mistake{First: positionOf(parts[1], parts[2]), Last: positionOf(parts[3], parts[4]),
		Run: parts[3] != "", MVCC: u.flags.etcd, MaxBytes: maxUndoBytes,
		Authors: u.mistake.Authors, Operations: u.mistake.Operations}
	if !u.mistake.Run {
		u.mistake.Last = u.mistake.First
	}
	u.mistake.Prefix, err = u.a.DecodeKey(prefix)
	return err
}

// positionOf converts the numbers that mistakeSyntax has matched.
func positionOf(instance, index string) changelist.Position {
	i, _ := strconv.ParseUint(instance, 10, 64)
	n, _ := strconv.Atoi(cmp.Or(index, strconv.Itoa(changelist.WholeInstance)))
	return changelist.Position{Instance: core.Instance(i), Index: n}
}

func (u *undo) run(ctx context.Context, c *client.Client) error {
	request, cancel := context.WithTimeout(ctx, u.a.Flags.Timeout)
	defer cancel()
	master, err := connect.MasterMembership(request, c)
	if err != nil {
		return err
	}
	plan, err := u.plan(ctx, master)
	if err != nil {
		return explainPlan(err)
	}
	if u.spaceGiven && plan.MVCC != u.flags.etcd {
		space, advice := term.OtherKeySpace(u.flags.etcd)
		return term.UsageErrorf("instance %s changed the %s key space. Next: check the INSTANCE, or %s",
			plan.First.Label(), space, advice)
	}
	err = cmp.Or(checkChoice("--by", u.mistake.Authors, plan.Authors),
		checkChoice("--operation", u.mistake.Operations, plan.Operations))
	if err != nil {
		return err
	}
	u.reverter.Write = u.reverter.Write && !u.needsChoice(plan)
	u.reverter.Reader = bulk.Reader{Client: c, Timeout: u.a.Flags.Timeout, Etcd: plan.MVCC}
	outcomes, err := u.reverter.Revert(ctx, plan.Keys)
	if errors.Is(err, client.ErrOutcomeUnknown) { // the usual advice to read the key does not apply
		err = term.ExitErrorf(term.ExitUnknown, "%v", err)
	}
	if err != nil {
		return fmt.Errorf("the undo is incomplete, and the command can safely be repeated: %w", err)
	}
	return u.report(plan, outcomes)
}

// checkChoice returns an error if a value of a flag selects nothing. A misspelled name among several would
// otherwise lead to a partial undo that reports success.
func checkChoice(flag string, chosen, found []string) error {
	for _, name := range chosen {
		if !slices.Contains(found, name) {
			return term.UsageErrorf("%s %q matches no selected update that changed a key, so nothing was changed. "+
				"Next: correct or omit that flag", flag, name)
		}
	}
	return nil
}

// needsChoice reports whether the undo would revert the work of several users although none was named.
func (u *undo) needsChoice(plan *changelist.Undo) bool {
	return len(u.mistake.Authors) == 0 && len(plan.Authors) > 1
}

// plan replays the archive. The temporary store is gone before the first key is written.
func (u *undo) plan(ctx context.Context, master *clusterinfo.Membership) (_ *changelist.Undo, err error) {
	source, err := openArchive(ctx, u.a, u.flags.from)
	if err != nil {
		return nil, err
	}
	defer source.Close()
	timeline, err := u.awaitArchive(source, master)
	if err != nil {
		return nil, cmp.Or(ctx.Err(), err)
	}
	if last := u.mistake.Last.Instance; uint64(last) > master.Health.Applied {
		return nil, term.UsageErrorf("instance %d does not exist, because the cluster is at instance %d. "+
			"Next: find the INSTANCE with arakoon backup changes KEY", last, master.Health.Applied)
	}
	s, err := newScratch(ctx, u.a, u.flags.tempDir)
	if err != nil {
		return nil, err
	}
	plan, err := changelist.PlanUndo(source.Catalog, timeline, u.mistake, s)
	return plan, errors.Join(s.explain(err), s.remove())
}

// awaitArchive reads the catalog again until the newest timeline has every instance that the master had
// applied, and returns the number of that timeline. The writes of an earlier undo are then archived, and so
// is any later deletion of a restored key.
func (u *undo) awaitArchive(s *Source, master *clusterinfo.Membership) (timeline int, err error) {
	deadline := time.Now().Add(u.a.Flags.Timeout)
	for err == nil && len(s.Catalog.Timelines) > 0 {
		tl := s.Catalog.Timelines[len(s.Catalog.Timelines)-1]
		switch {
		case tl.Genesis() == nil || tl.Genesis().Cluster.String() != master.Cluster:
			return 0, fmt.Errorf("the newest history of %s was not written by this cluster (incarnation %s). "+
				"Next: check the source with arakoon backup list, or %s", s.Location, master.Cluster, rollBackAdvice)
		case u.allowStale || uint64(tl.End.Instance) >= master.Health.Applied:
			return tl.Number, nil
		case time.Now().After(deadline):
			return 0, fmt.Errorf("the archive ends with %v, but the cluster is at instance %d. Next: check the backup "+
				"with arakoon status, or add --allow-stale, which may bring back keys that were deleted since",
				tl.End.Point, master.Health.Applied)
		}
		time.Sleep(archivePollPause)
		s.Catalog, err = archive.ReadCatalog(s.Bucket)
	}
	return 0, cmp.Or(err, explainEmpty(archive.ErrEmpty))
}

// explainPlan adds the next step to an error of changelist.PlanUndo.
func explainPlan(err error) error {
	switch {
	case errors.Is(err, changelist.ErrSeveralUpdates):
		return term.UsageErrorf("%v. Next: select one as INSTANCE.N, as arakoon backup changes KEY lists it", err)
	case errors.Is(err, changelist.ErrNoKeys):
		return term.UsageErrorf("%v, and changes of users, roles and members cannot be undone. "+
			"Next: find the INSTANCE, and the values for --by and --operation, with arakoon backup changes KEY. "+
			"A range of etcd updates needs --etcd", err)
	case errors.Is(err, changelist.ErrTooLarge):
		return term.ExitErrorf(term.ExitLimit, "%v of %s. Next: undo one part at a time with --prefix, or %s",
			err, term.FormatSize(maxUndoBytes), rollBackAdvice)
	case errors.As(err, new(*archive.UnreachableError)):
		return fmt.Errorf("an undo needs the archive's newest history from before the mistake to its end: %w. "+
			"Next: check the INSTANCE, or %s", err, rollBackAdvice)
	}
	return err
}
