package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/kubeapi"
	"github.com/openvstorage/arakoon-go/cmd/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/cmd/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// chartJob implements the jobs of the Helm chart in docs/deploy/chart. Every job can be repeated.
//
// The jobs decide whether a cluster is new when they run. A template cannot decide that, because
// "helm rollback" applies the manifests of the first installation again, and "helm template" renders
// every release as a first installation.
type chartJob struct {
	*term.App
	// marker names a ConfigMap whose existence shows that the cluster has been bootstrapped. The marker
	// and the Secret do not belong to the release, so they survive "helm uninstall".
	marker string
	secret string
	voters []string // nodes that the release should have
}

func chartJobCommand(a *term.App) *cobra.Command {
	j := &chartJob{App: a}
	jobs := map[string]func(context.Context) error{
		"certificates": j.unlessBootstrapped(j.createCertificates),
		"bootstrap":    j.unlessBootstrapped(j.bootstrap),
		"members":      j.matchCurrentRelease,
		"shrink":       j.shrink,
		"check-empty":  j.checkEmpty,
	}
	c := &cobra.Command{
		Use:       "chart-job JOB",
		Short:     "Run a job of the Helm chart",
		Hidden:    true,
		ValidArgs: slices.Sorted(maps.Keys(jobs)),
		Args:      cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs),
		RunE: func(cmd *cobra.Command, args []string) error {
			if j.marker == "" || j.secret == "" || len(j.voters) == 0 {
				return term.UsageErrorf("--marker, --secret and --voters are required")
			}
			if err := jobs[args[0]](cmd.Context()); err != nil {
				// Most errors give a next step for machines, which may not apply to pods.
				return fmt.Errorf("%w\n  first read \"Troubleshooting\" in docs/getting-started/helm.md", err)
			}
			return nil
		},
	}
	c.Flags().StringVar(&j.marker, "marker", "", "ConfigMap that records the bootstrap")
	c.Flags().StringVar(&j.secret, "secret", "", "Secret that holds the certificates")
	c.Flags().StringSliceVar(&j.voters, "voters", nil, "nodes that the cluster should have")
	return c
}

// unlessBootstrapped returns a function that calls create, within --timeout, only if there is no marker.
func (j *chartJob) unlessBootstrapped(create func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, j.Flags.Timeout)
		defer cancel()
		err := kubeapi.Find(ctx, "configmaps", j.marker)
		if errors.Is(err, kubeapi.ErrNotFound) {
			return create(ctx)
		}
		if err == nil {
			fmt.Fprintf(j.Stdout, "created nothing, because the ConfigMap %s shows that the cluster is not new\n", j.marker)
		}
		return err
	}
}

// createCertificates stores the files of "arakoon tls init" in the Secret, unless the Secret exists.
func (j *chartJob) createCertificates(ctx context.Context) error {
	cfg, _, err := connect.LoadNodes(j.App, connect.ConfigPath(j.App))
	if err != nil {
		return err
	}
	ca, err := authority.Create(filepath.Dir(cfg.TLS.CA), tlssetup.ExpiryAfter(authority.DefaultDays))
	if err != nil {
		return err
	}
	err = ca.Issue(authority.Subject{Name: tlssetup.FirstUser})
	for i := range cfg.Nodes {
		err = errors.Join(err, tlssetup.IssueNode(ca, cfg, &cfg.Nodes[i]))
	}
	if err != nil {
		return err
	}
	files := map[string][]byte{}
	for _, name := range append(cfg.Names(), "ca", tlssetup.FirstUser) {
		for _, path := range []string{ca.CertPath(name), ca.KeyPath(name)} {
			if files[filepath.Base(path)], err = safepath.ReadFile(path); err != nil {
				return err
			}
		}
	}
	err = kubeapi.Create(ctx, "secrets", j.secret, files)
	if errors.Is(err, kubeapi.ErrExists) {
		_, err = fmt.Fprintf(j.Stdout, "kept the existing Secret %s\n", j.secret)
	}
	return err
}

// bootstrap creates the marker, and then the cluster. In the other order, a job that died in between
// would leave a cluster without a marker. The marker is created only once all nodes respond, so that an
// installation whose pods never started can be repeated.
func (j *chartJob) bootstrap(ctx context.Context) error {
	mark := func() error { return kubeapi.Create(ctx, "configmaps", j.marker, nil) }
	err := connect.WithConnection(j.App, func(c *client.Client, cfg *config.Config) error {
		return bootstrap(ctx, j.App, c, cfg, mark)
	})
	if errors.Is(err, errBootstrapped) {
		// The volumes have outlived the marker.
		return mark()
	}
	if errors.Is(err, errBackedUp) {
		// The cluster that will be restored here needs the marker too.
		return errors.Join(err, mark())
	}
	return err
}

// checkEmpty runs before a restore stops the pods, and fails unless all nodes respond and are empty. The restore
// itself sees only one volume and no running node, so it would replace an intact majority with an older state.
func (j *chartJob) checkEmpty(ctx context.Context) error {
	err := connect.WithClient(ctx, j.App, func(ctx context.Context, _ *client.Client, cfg *config.Config) (err error) {
		for i := range cfg.Nodes {
			err = errors.Join(err, awaitEmptyNode(ctx, cfg, &cfg.Nodes[i]))
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("backup.restore needs an installed release whose pods all run on empty volumes: %w", err)
	}
	return nil
}

// shrink removes the members whose pods an upgrade is about to stop. It runs with the configuration file
// from before the upgrade. Other upgrades need no master, because their purpose may be to repair the cluster.
func (j *chartJob) shrink(ctx context.Context) error {
	// Argo CD also runs this job before the first installation.
	if _, err := os.Stat(connect.ConfigPath(j.App)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	replicas, err := j.configuredReplicas()
	if err != nil || replicas <= len(j.voters) {
		return err
	}
	return j.matchMembers(ctx)
}

// matchCurrentRelease calls matchMembers, unless a later upgrade has changed the replicas. Helm does not delete
// the job of a failed upgrade, and a retry of that job would remove the members that the later upgrade added.
func (j *chartJob) matchCurrentRelease(ctx context.Context) error {
	replicas, err := j.configuredReplicas()
	if err != nil {
		return err
	}
	if replicas != len(j.voters) {
		return fmt.Errorf("changed nothing, because the release has %d replicas and this job is for %d. "+
			"Next: delete this job if it belongs to an earlier upgrade", replicas, len(j.voters))
	}
	return j.matchMembers(ctx)
}

// configuredReplicas counts the sections of the configuration file other than [global]. It does not validate
// the options, because an invalid option would then block the upgrade or rollback that corrects the option.
func (j *chartJob) configuredReplicas() (int, error) {
	file, err := config.Open(connect.ConfigPath(j.App))
	if err != nil {
		return 0, err
	}
	return len(file.Sections) - 1, nil
}

// matchMembers removes and adds members until they are exactly j.voters. Removals come first, because
// a node that is still joining blocks other changes, and its pod may be gone.
func (j *chartJob) matchMembers(ctx context.Context) error {
	file, nodes, err := membershipConfig(j.App, core.MemberOpAdd, j.voters, false)
	if err != nil {
		return err
	}
	c := &members.Changer{File: file, MasterTimeout: j.Flags.Timeout, Progress: progressLines(j.App)}
	if err := c.Prepare(ctx, nil); err != nil {
		return err
	}
	// Members that cannot vote are removed first, because the majority may need the live ones until then.
	// Members lists the learners last, so they end up at the front of surplus.
	var surplus, keptUp, keptDown []string
	for _, m := range c.Members().Members {
		switch {
		case !slices.Contains(j.voters, m.Name) && m.Votes:
			surplus = append(surplus, m.Name)
		case !slices.Contains(j.voters, m.Name):
			surplus = slices.Insert(surplus, 0, m.Name)
		case m.Votes:
			keptUp = append(keptUp, m.Name)
		case m.Voter:
			keptDown = append(keptDown, m.Name)
		}
	}
	if len(surplus) > 0 && len(keptUp) <= len(keptDown) {
		return fmt.Errorf("removed no member, because the remaining voters would have no majority (up: %v, down: %v). "+
			"Next: repeat the upgrade once the pods %v are ready", keptUp, keptDown, j.voters)
	}
	for _, name := range surplus {
		remove := core.MemberRequest{Op: core.MemberOpRemove, Node: core.Member{Name: name}}
		if err := changeMember(ctx, j.App, c, remove); err != nil {
			return err
		}
	}
	for _, n := range nodes {
		if m := c.Members().Find(n.Name); m != nil && m.Voter {
			continue
		}
		if err := c.Prepare(ctx, []*config.Node{n}); err != nil {
			return err
		}
		if err := changeMember(ctx, j.App, c, core.MemberRequest{Op: core.MemberOpAdd, Node: memberOf(n)}); err != nil {
			return err
		}
	}
	return printMembers(j.App, c.Members())
}
