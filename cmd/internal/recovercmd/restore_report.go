package recovercmd

import (
	"bufio"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
)

func (r *restoreRun) print(now time.Time) error {
	r.app.PrintWarnings(r.warnings())
	if r.app.IsJSON() {
		return r.app.PrintJSON(r.object())
	}
	w := bufio.NewWriter(r.app.Stdout)
	printSection(w, "Restored", slices.Concat([]string{r.pointLine(now)}, contentsLines(&r.result.Contents), r.originLines()))
	if r.source.Etcd != nil {
		printSection(w, "Left out", r.source.Etcd.LeftOutLines())
	}
	printSection(w, "New cluster", r.clusterLines())
	printSection(w, "Revoked after this point", r.revokedLines())
	printSection(w, "Next", r.nextSteps())
	return w.Flush()
}

func (r *restoreRun) warnings() []string {
	warnings := append(r.backup.Warnings(), holdWarnings(r.cfg, &r.result.Contents)...)
	if r.source.Etcd != nil {
		warnings = append(warnings, r.etcdSnapshotWarnings()...)
	}
	if own := r.clientName(); r.flags.admin != "" && r.result.FirstAdmin != "" && own != "" && own != r.flags.admin {
		warnings = append(warnings, fmt.Sprintf("the admin is %s, but %s is issued to %s, "+
			"so commands with this configuration will be denied unless the backup has that user. "+
			"Next: use a certificate with the name %[1]s, or move the restored files away and restore again with --admin %[3]s", r.flags.admin, r.cfg.TLS.Cert, own))
	}
	if admin := r.flags.admin; r.result.Unpinned {
		warnings = append(warnings, fmt.Sprintf("all revoked certificates of %s are valid again. "+
			"Next, before clients can reach the cluster: arakoon user cert %[1]s", admin))
	} else if admin := r.result.PinnedAdmin; admin != "" {
		warnings = append(warnings, fmt.Sprintf("the cluster accepts only the key that %s had at the restored point. "+
			"Next, if you have replaced it since: move the restored files away and restore again with --admin %[1]s", admin))
	}
	if r.destinationWarning != "" {
		warnings = append(warnings, r.destinationWarning)
	}
	switch c := r.result.Contents; {
	case !c.Enforced && r.result.EnforcedLater:
		warnings = append(warnings, "access control was turned on after the restored point, but is OFF in the new cluster. "+
			"Next: before clients can reach the cluster, turn it on again, or move the restored files away and restore a later point")
	case !c.Enforced && c.Users > 0:
		warnings = append(warnings, "the backup has users, but access control is OFF, so every client has full access. "+
			"Next, to enforce the users: etcdctl auth enable")
	case c.Enforced && !r.identifiesClients():
		warnings = append(warnings, fmt.Sprintf("the backup has users, but %s does not use TLS on the client port, so every client without a token or a password is the user %s. "+
			"Next: unless you have the token or the password of an admin, enable TLS before you start the nodes",
			r.cfg.File, command.Anonymous))
	}
	for _, a := range r.responses {
		if a.Applied > r.result.Point.Instance {
			warnings = append(warnings, fmt.Sprintf("%s is running and holds later updates (instance %d). To keep them, run arakoon cluster recover on its machine instead of starting %s", a.Node, a.Applied, r.node.Name))
		}
	}
	return warnings
}

func (r *restoreRun) etcdSnapshotWarnings() []string {
	e := r.source.Etcd
	warnings := e.Warnings()
	if e.IsFromArakoon() && r.result.Contents.Users == 0 && !r.flags.noUsers {
		warnings = append(warnings, "the new cluster has NO USERS, so every client that can connect may read and write all keys. "+
			"Earlier versions of Arakoon did not save their users in a snapshot. Next: before clients can reach the cluster, "+
			"create the users with arakoon user add, or move the restored files away and restore again with TLS and --admin NAME")
	}
	// etcd's files record no time, and a copy has a later modification time.
	if r.result.Contents.AheadOfClock && e.Snapshot.SavedAt.IsZero() {
		warnings = append(warnings, "the snapshot's revision is ahead of the clock, so this restore depends on the file's modification time. Another restore from a copy with a later time could continue below this one, "+
			"and running watches would then miss updates. Next: copy the file only with cp -p or scp -p. Otherwise restart all clients if you restore it again")
	}
	return warnings
}

// clientName returns the name in the configured client certificate, or "" if that cannot be read.
func (r *restoreRun) clientName() string {
	chain, err := certs.ReadFile(r.cfg.TLS.Cert)
	if err != nil {
		return ""
	}
	return certs.Name(chain[0])
}

func (r *restoreRun) pointLine(now time.Time) string {
	p := r.result.Point
	if e := r.source.Etcd; e != nil {
		age := max(0, now.Sub(e.Info.ModTime())).Round(time.Second)
		return fmt.Sprintf("The state at revision %d, from the etcd snapshot %s. The file was last modified %v ago.",
			e.Snapshot.Revision, r.source.Location, age)
	}
	if p.Clock.Time == 0 {
		return fmt.Sprintf("The state after instance %d, from %s. The backup does not record the time of that instance.",
			p.Instance, r.source.Location)
	}
	age := max(0, now.Sub(p.Clock.Time.Time())).Round(time.Second)
	return fmt.Sprintf("The state after %v (%v ago), from %s.", p, age, r.source.Location)
}

// originLines names the cluster of the backup, as far as the backup records it.
func (r *restoreRun) originLines() []string {
	switch g := r.backup.Info.Genesis; {
	case g.ClusterID != "":
		return []string{fmt.Sprintf("The backup belongs to cluster %s, cluster_incarnation %v.", g.ClusterID, g.Cluster)}
	case !g.Cluster.IsZero():
		return []string{fmt.Sprintf("The backup belongs to cluster_incarnation %v.", g.Cluster)}
	}
	return nil
}

func (r *restoreRun) clusterLines() []string {
	g := r.result.Genesis
	if parent := r.result.Parent(); parent != nil {
		return []string{
			fmt.Sprintf("cluster_incarnation %v is the successor of %v. It fences the old nodes that it reaches, and may continue their archive.", g.Cluster, parent.Cluster),
			"Old nodes that hold later updates keep their files, and join only once their directories are empty.",
			"Keep the old nodes off until they can reach the new cluster. An old majority that cannot would accept writes.",
			yieldWarning,
		}
	}
	if r.source.Etcd != nil {
		return []string{fmt.Sprintf("cluster_incarnation %v cannot fence the cluster of the snapshot. Keep that cluster off, or make sure that no client uses both.", g.Cluster)}
	}
	lines := []string{fmt.Sprintf("cluster_incarnation %v is an independent copy. It fences no node, and does not write to the original's backup destination.", g.Cluster)}
	if r.sharesAddresses() {
		lines = append(lines,
			"It uses addresses of the original, so its network must stay separate from the original's nodes and clients.")
	}
	return lines
}

func (r *restoreRun) revokedLines() (lines []string) {
	revoked := r.result.Revocations
	for _, change := range revoked.Changes {
		lines = append(lines, revocationCommand(change))
	}
	switch {
	case len(lines) > 0:
		lines = slices.Insert(lines, 0, "The restore has brought back users, roles or tokens. These commands revoke them again:")
	case len(revoked.Unknown) == 0 && revoked.Through.Instance != 0:
		lines = append(lines, fmt.Sprintf("No user, role or token, up to the end of the archive (%v).", revoked.Through))
	}
	for _, reason := range revoked.Unknown {
		lines = append(lines, "Unknown, because "+reason+". Review arakoon user list.")
	}
	return lines
}

// revocationCommand returns the command that makes one of the changes of auth.Policy.Revoked.
func revocationCommand(change command.UserChange) string {
	user := term.ShellWord(change.Subject())
	switch c := change.(type) {
	case command.RevokeRole:
		return roleCommandLine("user role --revoke", user, c.Grant)
	case command.GrantRole:
		return roleCommandLine("user role", user, c.Grant)
	case command.SetToken:
		return "arakoon user token --remove " + term.Operands(user)
	case command.SetPassword:
		return "arakoon user passwd --remove " + term.Operands(user)
	case command.SetCertificates:
		return "arakoon user cert " + term.Operands(user)
	case command.AuthCall:
		return etcdctlCommandLine(c)
	default:
		return "arakoon user remove " + term.Operands(user)
	}
}

// etcdctlCommandLine returns the command that revokes a role from a user, or a permission from a role.
func etcdctlCommandLine(c command.AuthCall) string {
	name := "etcdctl " + c.Op.String()
	if c.Permission.End == "\x00" {
		name += " --from-key"
		c.Permission.End = ""
	}
	var words []string
	for _, operand := range []string{c.User, c.Role, c.Permission.Key, c.Permission.End} {
		if operand != "" {
			words = append(words, printableShellWord(operand))
		}
	}
	return name + " " + term.Operands(words...)
}

// printableShellWord is like term.ShellWord, but escapes unprintable bytes in the notation of bash. The lowest key,
// "\x00", thereby becomes an empty argument, which is also how etcdctl specifies it.
func printableShellWord(s string) string {
	escaped := strconv.Quote(s)
	escaped = escaped[1 : len(escaped)-1]
	if escaped == s {
		return term.ShellWord(s)
	}
	return "$'" + strings.ReplaceAll(escaped, "'", `\'`) + "'"
}

func roleCommandLine(name, user string, g command.Grant) string {
	if strings.ContainsFunc(g.Prefix, func(c rune) bool { return c == '*' || c > unicode.MaxASCII || !unicode.IsPrint(c) }) {
		return fmt.Sprintf("arakoon %s --hex %s",
			name, term.Operands(user, g.Role.String(), hex.EncodeToString([]byte(g.Prefix))))
	}
	return fmt.Sprintf("arakoon %s %s", name, term.Operands(user, g.Role.String(), term.ShellWord(g.Prefix)))
}

func (r *restoreRun) nextSteps() (steps []string) {
	g := r.result.Genesis
	if r.mustRepin() {
		steps = append(steps, fmt.Sprintf("Set cluster_incarnation = %v in the configuration file of every new node and client. The nodes cannot start with %s.", g.Cluster, r.cfg.ClusterIncarnation))
	} else if r.cfg.ClusterIncarnation == "" && !r.cfg.ExplicitBootstrap && !r.node.EtcdFlags {
		steps = append(steps, fmt.Sprintf("Set cluster_incarnation = %v in the configuration file of every node, so that empty nodes never form another cluster.", g.Cluster))
	}
	if !r.flags.replace && r.cfg.BackupDestination != "" {
		steps = append(steps, fmt.Sprintf("If backup_destination (%s) is that of the original, set it to an empty location. Until then the copy takes no backups.", r.cfg.BackupDestination))
	}
	if r.source.Etcd != nil && r.node.EtcdPort == 0 {
		steps = append(steps, fmt.Sprintf("Set etcd_port for the nodes in %s. Without it, no client can reach the restored keys.", r.cfg.File))
	}
	steps = append(steps, "Start "+r.node.Name+".")
	if len(g.Returning) > 0 {
		steps = append(steps, fmt.Sprintf("Start %s with %s. They copy the data and become voters by themselves. Until then %s holds the only copy.", strings.Join(g.Returning, ", "), emptyStart(r.node), r.node.Name))
		steps = append(steps, fmt.Sprintf("Do NOT run arakoon restore for %s. Each run creates a separate cluster. "+
			"If you have already done so, move their files to a safe place.", strings.Join(g.Returning, ", ")))
	}
	steps = append(steps, awaitedLines(g, r.flags.aloneAdvice(r.node))...)
	if len(r.result.Revocations.Changes) > 0 {
		steps = append(steps, "Run the commands above before clients can reach the cluster.")
	}
	if admin := r.result.FirstAdmin; admin != "" {
		steps = append(steps, fmt.Sprintf("As %s, review arakoon user list, and add any missing users with arakoon user add "+
			"and arakoon user role. Until then they are denied.", admin))
	}
	return steps
}

func (r *restoreRun) mustRepin() bool { return contradictsPin(r.cfg, r.result.Genesis) }

func (r *restoreRun) object() term.Object {
	g := r.result.Genesis
	revoked := []term.Object{}
	for _, change := range r.result.Revocations.Changes {
		revoked = append(revoked, r.revocationObject(change))
	}
	replaced := []string{}
	for _, a := range g.Ancestors {
		replaced = append(replaced, a.Cluster.String())
	}
	o := term.Object{"node": r.node.Name, "source": r.source.Location, "instance": r.result.Point.Instance, "time": nil,
		"contents":            contentsObject(&r.result.Contents),
		"cluster_incarnation": g.Cluster.String(), "replaces": replaced, "must_set_cluster_incarnation": r.mustRepin(),
		"joining": term.OrEmpty(g.Returning), "joins_needed": g.Awaited,
		"revoked": revoked, "revoked_unknown": term.OrEmpty(r.result.Revocations.Unknown),
		"warnings": term.OrEmpty(r.warnings()), "next_steps": r.nextSteps()}
	if origin := r.backup.Info.Genesis.Cluster; !origin.IsZero() {
		o["source_cluster_incarnation"] = origin.String()
	}
	if r.source.Etcd != nil {
		o["etcd_snapshot"] = r.source.Etcd.Object()
	} else if t := r.result.Point.Clock.Time; t != 0 {
		o["time"] = t.String()
	}
	return o
}

func (r *restoreRun) revocationObject(change command.UserChange) term.Object {
	o := term.Object{"kind": "user"}
	switch c := change.(type) {
	case command.RevokeRole:
		o = r.app.GrantObject(c.Grant)
		o["kind"] = "role"
	case command.GrantRole:
		o = r.app.GrantObject(c.Grant)
		o["kind"] = "lowered_role"
	case command.SetToken:
		o["kind"] = "token"
	case command.SetPassword:
		o["kind"] = "password"
	case command.SetCertificates:
		o["kind"] = "certificate"
	case command.AuthCall:
		o = term.Object{"kind": "etcdctl", "role": c.Role}
	default: // the user was removed
	}
	o["user"] = change.Subject()
	o["command"] = revocationCommand(change)
	return o
}
