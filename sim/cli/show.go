package cli

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/page"
	"github.com/openvstorage/arakoon-go/sim/internal/timeline"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
	"github.com/openvstorage/arakoon-go/sim/internal/whatif"
)

func showCommand() *cobra.Command {
	var src source
	var f showFilter
	var file string
	var serve bool
	var port uint16
	cmd := &cobra.Command{
		Use:   "show " + runArg,
		Short: "Show the events of a run as text or as a web page",
		Example: `  arakoon-sim show 42 --what action,process,fault
  arakoon-sim show lost.schedule --node n0,n2 --from 1.2s --to 1.5s
  arakoon-sim show lost.schedule --html lost.html      write a self-contained web page
  arakoon-sim show lost.schedule --serve               edit the faults in a browser`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkServeFlags(cmd, serve); err != nil {
				return err
			}
			if err := f.parse(); err != nil {
				return err
			}
			if err := src.load(cmd, args); err != nil {
				return err
			}
			if serve {
				return serveRun(cmd, &src, port)
			}
			w, err := src.world()
			if err != nil {
				return err
			}
			t := timeline.Watch(w)
			r := runOne(cmd, w, false)
			if file != "" {
				return f.writePage(cmd, &src, file, t, &r)
			}
			f.print(cmd.OutOrStdout(), t)
			return report(cmd, &src, &r)
		},
	}
	src.flags(cmd)
	goOnFlag(cmd)
	cmd.Flags().StringVar(&f.nodes, "node", "", "show only events of these nodes, such as n0,n2 (-- selects events without a node)")
	cmd.Flags().DurationVar(&f.from, "from", 0, "show only events from this simulated time on")
	cmd.Flags().DurationVar(&f.to, "to", 0, "show only events up to this simulated time (0 means the end)")
	cmd.Flags().StringVar(&f.what, "what", "", fmt.Sprintf("show only events of these kinds (%v) or containing these words, such as action,Accept", trace.Kinds()))
	cmd.Flags().StringVar(&file, "html", "", "write a self-contained web page to this file instead of printing events")
	cmd.Flags().BoolVar(&serve, "serve", false, "serve a page on loopback on which the faults can be edited")
	portFlag(cmd, &port)
	return cmd
}

// showFilter selects trace lines by node, time and content.
type showFilter struct {
	nodes, what string
	from, to    time.Duration

	seats []int
	words []string
}

func (f *showFilter) parse() error {
	for _, name := range strings.FieldsFunc(f.nodes, comma) {
		seat, err := strconv.Atoi(strings.TrimPrefix(name, "n"))
		switch {
		case name == "--":
			seat = -1
		case err != nil || seat < 0 || seat >= config.MaxNodes:
			return usagef("invalid --node %s: expected n0 to n%d, or --", name, config.MaxNodes-1)
		}
		f.seats = append(f.seats, seat)
	}
	f.words = strings.FieldsFunc(f.what, comma)
	return nil
}

func comma(r rune) bool { return r == ',' }

func (f *showFilter) picks(e *trace.Event) bool {
	if e.At < int64(f.from) || f.to > 0 && e.At > int64(f.to) || f.seats != nil && !slices.Contains(f.seats, e.Node) {
		return false
	}
	return len(f.words) == 0 || slices.ContainsFunc(f.words, func(w string) bool {
		return string(e.Kind) == w || strings.Contains(" "+e.Text+" ", " "+w+" ")
	})
}

const showHeader = `# true time in seconds
# |        node ("--": none)
# |        |  kind: message, action (of the spec), process, fault, network, job, disk, clock, client, world, failure
# |        |  |       description. For a message: send, lose, cut (link down) or recv, then its fields
`

func (f *showFilter) print(to io.Writer, t *timeline.Timeline) {
	out := bufio.NewWriterSize(to, 1<<16)
	defer out.Flush()
	fmt.Fprint(out, showHeader)
	shown := 0
	for i := range t.Entries {
		e := &t.Entries[i]
		if !f.picks(e) {
			continue
		}
		shown++
		node := "--"
		if e.Node >= 0 {
			node = fmt.Sprintf("n%d", e.Node)
		}
		fmt.Fprintf(out, "%s %s %-7s %s\n", micros(e.At), node, e.Kind, e.Text)
	}
	fmt.Fprintf(out, "# %d of %d lines\n", shown, len(t.Entries))
}

func micros(ns int64) string { return fmt.Sprintf("%d.%06d", ns/1e9, ns%1e9/1e3) }

// writePage writes the HTML page for the selected time range of a run to file, and then prints the
// run's result.
func (f *showFilter) writePage(cmd *cobra.Command, src *source, file string, t *timeline.Timeline, r *cluster.Result) error {
	out := cmd.OutOrStdout()
	from := int64(f.from)
	if start := whatif.PageStart(t); start > 0 && !cmd.Flags().Changed("from") {
		from = start
		fmt.Fprintf(cmd.ErrOrStderr(), "the run is long, so the page begins at %s. Use --from 0s to include the whole run\n", micros(from))
	}
	html, err := renderPage(t.Between(from, int64(f.to)), r, src.name(cmd, r), src.incomplete(r))
	if err != nil {
		return err
	}
	if err := os.WriteFile(file, html, 0o644); err != nil {
		return err
	}
	if !asJSON(cmd) {
		fmt.Fprintf(out, "%s: %d bytes\n", file, len(html))
	}
	return report(cmd, src, r)
}

// renderPage returns the HTML page for a run. name holds the command-line arguments that identify
// the run.
func renderPage(t *timeline.Timeline, r *cluster.Result, name string, incomplete bool) ([]byte, error) {
	run, _, _ := strings.Cut(name, " ")
	data, history, err := whatif.Describe(run, t, r)
	if err != nil {
		return nil, err
	}
	data.Incomplete = incomplete
	data.Commit = commit()
	data.Replay = program + " replay " + name
	return page.Render(data, history)
}
