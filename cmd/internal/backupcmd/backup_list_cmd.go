package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

func backupListCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "list [SOURCE]",
		Short: "List backups and the points that can be restored",
		Long: `List the full backups in SOURCE, the ranges of points that can be restored, and the
gaps between those ranges. SOURCE is a backup file, or the directory or s3:// URL of
an archive. The default is the configured backup_destination.

An archive starts a new history after a gap in the log or a rollback of the cluster.
The command reads only the beginnings of objects and does not check the ranges for
holes, so use "arakoon backup verify" to find all damage. It exits with status 9 if it
notices damage or the cluster has recorded some, and with status 1 if SOURCE has no
full backup. It does not contact the cluster.`,
		Example: `  arakoon backup list
  arakoon backup list s3://backups/ricky`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return withBackups(cmd.Context(), a, args, func(s *Source) error {
				if s.Etcd != nil {
					return datafile.EtcdSnapshotRefusal(s.Location)
				}
				if s.Catalog == nil {
					return reportStoreBackup(a, s.Location, false)
				}
				return listBackups(a, s)
			})
		},
	}
}

func backupVerifyCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "verify [SOURCE]",
		Short: "Check that backups are intact",
		Long: `Read every full backup and log segment in SOURCE, and check the checksums, the digests
of the keys, and that the log has no holes. SOURCE is a backup file of either format,
an etcd snapshot, or the directory or s3:// URL of an archive. The default is the
configured backup_destination. For an etcd snapshot that Arakoon has written, the
command also lists the credentials and rights that etcd cannot use.

If an object is damaged or missing, the command names it, prints the latest point
that can still be restored, and exits with status 9. It exits with status 1 if SOURCE
has no full backup, or if the default belongs to another cluster than the configured
one. It changes nothing and does not contact the cluster.`,
		Example: `  arakoon backup verify
  arakoon backup verify /backup/ricky.backup`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return withBackups(cmd.Context(), a, args, func(s *Source) error {
				if s.Etcd != nil {
					return reportEtcdSnapshot(cmd.Context(), a, s.Etcd)
				}
				if s.Catalog == nil {
					return reportStoreBackup(a, s.Location, true)
				}
				if s.ownerMismatch() != "" {
					return fmt.Errorf("nothing was verified, because %s holds the backups of another cluster. Next: "+
						"to verify those, pass the location as SOURCE", s.Location)
				}
				return verifyBackups(cmd.Context(), a, s)
			})
		},
	}
}

// withBackups calls f with the source in args. It fails for an archive without a full backup.
func withBackups(ctx context.Context, a *term.App, args []string, f func(*Source) error) error {
	if len(args) > 0 && args[0] == "" {
		return term.UsageErrorf("SOURCE is empty; to use the configured backup_destination, omit it")
	}
	s, err := OpenSource(ctx, a, term.OptionalArgument(args))
	if err != nil {
		return err
	}
	defer s.Close()
	if s.Catalog != nil && len(s.backups()) == 0 {
		return fmt.Errorf("%s holds no full backup of an archive. Next: check that the location is correct and mounted, and run arakoon status. "+
			"For a single backup file, pass the name of the file", s.Location)
	}
	return f(s)
}

// backups returns the full backups of all timelines.
func (s *Source) backups() (all []*archive.Backup) {
	for _, tl := range s.Catalog.Timelines {
		all = append(all, tl.Backups...)
	}
	return all
}

// onlyBackup returns the backup of a source that is a file.
func (s *Source) onlyBackup() *archive.Backup { return s.backups()[0] }

// uncheckedHint follows a listing, which reads only the beginning of each file.
const uncheckedHint = "These ranges were not checked for holes or damage. To check them, run arakoon backup verify"

func listBackups(a *term.App, s *Source) error {
	c := s.Catalog
	damage := c.KnownDamage()
	if a.IsJSON() {
		o := catalogObject(s, c.Ranges(), damage, nil)
		o["ranges_checked"] = false
		return errors.Join(a.PrintJSON(o), damageOutcome(damage))
	}
	t := a.NewTable("BACKUP", "TIME", "INSTANCE", "KEYS", "ETCD KEYS", "USERS", "SIZE", "CLUSTER", "NOTE")
	for _, b := range s.backups() {
		t.Row(backupRow(b, s.IsFile)...)
	}
	if err := t.End(); err != nil {
		return err
	}
	// Plain output has only the rows of the table on standard output.
	w := a.Stderr
	if a.Flags.Output == term.OutputTable {
		w = a.Stdout
	}
	_, err := fmt.Fprint(w, describeRanges(c, c.Ranges()), describeDamage(damage))
	if len(damage) > 0 {
		fmt.Fprintln(a.Stderr, "These ranges were not checked for further holes. Next: "+
			"run arakoon backup verify to find the latest point that can still be restored")
	} else {
		fmt.Fprintln(a.Stderr, uncheckedHint)
	}
	return errors.Join(err, damageOutcome(damage))
}

func backupRow(b *archive.Backup, isFile bool) []string {
	var notes []string
	switch {
	case b.Damage != nil:
		notes = append(notes, "DAMAGED")
	case b.Verified():
		notes = append(notes, "verified at "+timeText(b.Verification.At))
	case !isFile:
		notes = append(notes, "not verified")
	}
	i := b.Info
	if i == nil {
		return []string{b.Name, "-", "-", "-", "-", "-", term.FormatSize(b.Size), "-", strings.Join(notes, ", ")}
	}
	if i.Stale {
		notes = append(notes, "possibly stale")
	}
	return []string{b.Name, timeText(i.Taken), fmt.Sprint(i.Instance), fmt.Sprint(i.Keys), fmt.Sprint(i.MVCCKeys),
		fmt.Sprint(i.Users), term.FormatSize(b.Size),
		i.Genesis.ClusterID, strings.Join(notes, ", ")}
}

func timeText(t core.WallTime) string {
	if t == 0 {
		return "-"
	}
	return t.String()
}

// describeRanges returns a line for each range and for each gap between two ranges.
func describeRanges(c *archive.Catalog, ranges []archive.Range) string {
	var text strings.Builder
	for k, r := range ranges {
		if k > 0 {
			fmt.Fprintf(&text, "gap: after %v and before %v: %s\n", ranges[k-1].To, r.From, gapReason(c, ranges[k-1], r))
		}
		timeline := ""
		if len(c.Timelines) > 1 {
			timeline = fmt.Sprintf(" (history %d)", r.Timeline)
		}
		fmt.Fprintf(&text, "restorable: %v%s\n", r, timeline)
	}
	return text.String()
}

func gapReason(c *archive.Catalog, before, after archive.Range) string {
	if before.Timeline == after.Timeline {
		return "the log between them is damaged or missing"
	}
	for _, tl := range c.Timelines {
		if tl.Number == after.Timeline && tl.Start != nil && tl.Start.Reason != "" {
			return tl.Start.Reason
		}
	}
	return "a new history was started"
}

func describeDamage(damage []*archive.DamageError) string {
	var text strings.Builder
	for _, d := range damage {
		fmt.Fprintf(&text, "DAMAGED: %v\n", d)
	}
	return text.String()
}

// damageOutcome returns the error of a command that has printed the given damage.
func damageOutcome(damage []*archive.DamageError) error {
	if len(damage) == 0 {
		return nil
	}
	return term.Silent(term.ErrIntegrity)
}

func verifyBackups(ctx context.Context, a *term.App, s *Source) error {
	progress := a.NewProgress()
	report, err := s.Catalog.Verify(func(done, total int64) error {
		progress.Bytes("verifying", done, total)
		return ctx.Err()
	})
	progress.Clear()
	if err != nil {
		return fmt.Errorf("the verification of %s did not complete: %w", s.Location, err)
	}
	if a.IsJSON() {
		o := catalogObject(s, report.Ranges, report.Damage, report.Checksums)
		o["ranges_checked"] = true
		o["log_segments"] = report.Segments
		return errors.Join(a.PrintJSON(o), damageOutcome(report.Damage))
	}
	var text strings.Builder
	for _, b := range s.backups() {
		if sum, intact := report.Checksums[b.Name]; intact {
			fmt.Fprintf(&text, "intact: %s: %s, checksum %v\n", b.Name, describeBackupInfo(b.Info), sum)
		}
	}
	if !s.IsFile {
		fmt.Fprintf(&text, "intact: %d log segments\n", report.Segments)
	}
	text.WriteString(describeRanges(s.Catalog, report.Ranges))
	text.WriteString(describeDamage(report.Damage))
	if _, err := fmt.Fprint(a.Stdout, text.String()); err != nil || len(report.Damage) == 0 {
		return err
	}
	if b := report.Unaffected; b != nil {
		return term.ExitErrorf(term.ExitIntegrity, "%v. The latest point that can be restored is %v. "+
			"Only points before the intact full backup at instance %d can be affected, "+
			"so no new backup is needed. The damage is reported until it expires with backup_retention. Next: check the storage", report.Damage[0], report.Latest(), b.Instance)
	}
	return damagedSourceError(report.Damage[0], report.Latest())
}

// damagedSourceError returns the error for a failed verification. latest is nil if nothing can be
// restored.
func damagedSourceError(damage error, latest *archive.Point) error {
	const next = "Next: if the cluster is running, take a new backup with arakoon backup create"
	if latest == nil {
		return term.ExitErrorf(term.ExitIntegrity, "%v. No point can be restored. %s", damage, next)
	}
	return term.ExitErrorf(term.ExitIntegrity, "%v. The latest point that can be restored is %v. %s", damage, latest, next)
}

// reportStoreBackup describes a backup that is a store file. If check is set, it first reads every page.
func reportStoreBackup(a *term.App, path string, check bool) error {
	s, err := offline.DescribeStore(path)
	if err == nil && check {
		err = checkStoreBackup(a, path)
	}
	switch {
	case errors.Is(err, tree.ErrDamaged):
		return damagedSourceError(fmt.Errorf("%s: %w", path, err), nil)
	case err != nil:
		return err
	case s.Instance == 0:
		return fmt.Errorf("%s is an empty store: it was taken from a node without data. Next: take a new backup with arakoon backup create", path)
	}
	point := archive.Point{Instance: s.Instance}
	if a.IsJSON() {
		backup := term.Object{"name": path, "format": "store", "cluster_incarnation": s.Cluster.String(),
			"instance": s.Instance, "keys": s.Keys}
		return a.PrintJSON(term.Object{"source": path, "clean": true, "backups": []term.Object{backup},
			"ranges": rangeObjects([]archive.Range{{Timeline: 1, From: point, To: point}}),
			"gaps":   []term.Object{}, "damage": []term.Object{}, "latest": pointObject(point)})
	}
	prefix := ""
	if check {
		prefix = "intact: "
	}
	_, err = fmt.Fprintf(a.Stdout, "%s%s: a store file with %s at instance %d\nrestorable: %v\n",
		prefix, path, datafile.DescribeStoreKeys(s.Keys, s.Etcd), s.Instance, point)
	if !check {
		fmt.Fprintln(a.Stderr, uncheckedHint)
	}
	return err
}

func checkStoreBackup(a *term.App, path string) error {
	f, err := datafile.OpenStore(a, []string{filepath.Clean(path)}, "")
	if err != nil {
		return err
	}
	defer f.Close()
	report := a.CountProgress("page")
	r, err := tree.Check(f, f.Name, func(done, total uint64) { report(int(done), int(total)) })
	if err != nil || r.Clean() {
		return err
	}
	return fmt.Errorf("%w: page %d: %s", tree.ErrDamaged, r.Findings[0].Page, r.Findings[0].Text)
}

// describeBackupInfo summarizes a full backup in one phrase.
func describeBackupInfo(i *archive.Info) string {
	text := fmt.Sprintf("%d keys", i.Keys)
	if i.MVCC {
		text += fmt.Sprintf(", %d etcd keys, %d leases", i.MVCCKeys, i.Leases)
	}
	text += fmt.Sprintf(" and %d users of cluster %s at instance %d", i.Users, i.Genesis.ClusterID, i.Instance)
	if i.Stale {
		text += ", possibly stale"
	}
	return text
}

func backupInfoObject(i *archive.Info) term.Object {
	return term.Object{"cluster_id": i.Genesis.ClusterID, "cluster_incarnation": i.Genesis.Cluster.String(),
		"node": i.Node, "time": timeValue(i.Taken),
		"instance": i.Instance, "keys": i.Keys, "etcd_keys": i.MVCCKeys, "leases": i.Leases, "revision": i.Revision, "users": i.Users, "stale": i.Stale}
}

// timeValue returns t for JSON output, in which an unknown time is null.
func timeValue(t core.WallTime) any {
	if t == 0 {
		return nil
	}
	return t.String()
}

func pointObject(p archive.Point) term.Object {
	return term.Object{"instance": p.Instance, "time": timeValue(p.Clock.Time)}
}

func rangeObjects(ranges []archive.Range) []term.Object {
	list := []term.Object{}
	for _, r := range ranges {
		list = append(list, term.Object{"history": r.Timeline, "from": pointObject(r.From), "to": pointObject(r.To)})
	}
	return list
}

// catalogObject returns the JSON output of "backup list" and "backup verify". checksums may be nil.
func catalogObject(
	s *Source, ranges []archive.Range, found []*archive.DamageError, checksums map[string]archive.Checksum,
) term.Object {
	backups := []term.Object{}
	for _, tl := range s.Catalog.Timelines {
		for _, b := range tl.Backups {
			backups = append(backups, backupObject(tl, b, checksums))
		}
	}
	gaps := []term.Object{}
	for k := 1; k < len(ranges); k++ {
		gaps = append(gaps, term.Object{"after": pointObject(ranges[k-1].To), "before": pointObject(ranges[k].From),
			"reason": gapReason(s.Catalog, ranges[k-1], ranges[k])})
	}
	damage := []term.Object{}
	for _, d := range found {
		damage = append(damage, term.Object{"object": d.Object, "problem": d.Problem})
	}
	o := term.Object{"source": s.Location, "clean": len(damage) == 0, "backups": backups, "ranges": rangeObjects(ranges),
		"gaps": gaps, "damage": damage, "latest": nil}
	if len(ranges) > 0 {
		o["latest"] = pointObject(ranges[len(ranges)-1].To)
	}
	return o
}

func backupObject(tl *archive.Timeline, b *archive.Backup, checksums map[string]archive.Checksum) term.Object {
	o := term.Object{"instance": b.Instance}
	if b.Info != nil {
		o = backupInfoObject(b.Info)
	}
	o["name"] = b.Name
	o["format"] = "full"
	o["history"] = tl.Number
	o["bytes"] = b.Size
	o["damaged"] = b.Damage != nil
	o["verified_at"] = nil
	if b.Verified() {
		o["verified_at"] = timeValue(b.Verification.At)
		o["checksum"] = b.Verification.Checksum.String()
	}
	if sum, ok := checksums[b.Name]; ok {
		o["checksum"] = sum.String()
	}
	return o
}
