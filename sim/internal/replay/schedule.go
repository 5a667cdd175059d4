package replay

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/check"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
)

// A Recording contains everything needed to replay a run, along with the failure that the run
// found. During a replay, every decision that is not listed takes its default, unless Random is set.
type Recording struct {
	steps.Script // the handwritten steps
	// Random is true if the decisions that are not listed are drawn from the seed.
	Random bool

	Seed      uint64
	Options   config.Options
	Decisions []choice.Decision
	Check     string // name of the failed check, or "" if the run passed
	Message   string // first line of the failure message
	Commit    string // Git commit of the code that was run
	Inject    string // comma-separated names of injected bugs
	Cause     string // root cause, filled in by hand
	Needs     string // name of an exception that the run must use, filled in by hand
	// Optional holds the faults that need not have an effect. They are part of the recording because even
	// the attempt to inject a fault can change the identities and the timing of later decisions.
	Optional map[choice.Identity]bool
	// outcomes holds the outcome of each step, if the recording was made from a run.
	outcomes []steps.Outcome

	// If the recording was parsed, sources holds the file, line number and quoted text of each decision, and
	// needsSource holds those of the header "needs".
	sources     map[choice.Identity]string
	needsSource string
	file        string
}

// optionalPrefix marks the line of an optional fault.
const optionalPrefix = "optional: "

// Recorded returns a recording of the run that produced r, in which the faults that had no effect are
// optional.
func Recorded(r *cluster.Result) Recording {
	rec := Recording{Seed: r.Seed, Options: r.Options, Decisions: distinct(r.Decisions), Optional: map[choice.Identity]bool{}}
	rec.Script = steps.Of(r).Script
	rec.outcomes = steps.Of(r).Outcomes
	for _, d := range rec.Decisions {
		if r.Unapplied[d.Identity] != "" {
			rec.Optional[d.Identity] = true
		}
	}
	if r.Failure != nil {
		rec.Check = r.Failure.Check
		rec.Message, _, _ = strings.Cut(r.Failure.Text, "\n")
	}
	return rec
}

// distinct removes duplicate decisions, which occur because a run may query the same decision more
// than once.
func distinct(all []choice.Decision) []choice.Decision {
	seen := make(map[choice.Identity]bool, len(all))
	out := make([]choice.Decision, 0, len(all))
	for _, d := range all {
		if !seen[d.Identity] {
			seen[d.Identity] = true
			out = append(out, d)
		}
	}
	return out
}

// World returns a new world that replays the recording when it is run.
func (r *Recording) World() *cluster.World { return r.worldWith(r.decider()) }

// worldWith is like World, but d makes the decisions.
func (r *Recording) worldWith(d choice.Decider) *cluster.World {
	w := sim.New(r.Seed, r.Options, d)
	r.Install(w)
	return w
}

func (r *Recording) decider() choice.Decider {
	listed := choice.NewSchedule(r.Decisions)
	if r.Random {
		return choice.Override{Table: listed, Next: choice.NewRandom(r.Seed)}
	}
	return listed
}

// Replay runs the recording and returns the result.
func (r *Recording) Replay() cluster.Result { return r.World().Run() }

// topics are the section headings of a schedule file, in order.
var topics = [...]string{"faults", "processes", "disks", "network", "clocks", "clients"}

const (
	topicFaults = iota
	topicProcesses
	topicDisks
	topicNetwork
	topicClocks
	topicClients
)

// topicOf maps a decision kind to its section in a schedule file. Kinds that are not listed belong
// to topicFaults.
var topicOf = map[choice.DecisionKind]int{ // never iterated, so map order cannot affect a run
	choice.DecideLose: topicNetwork, choice.DecideDuplicate: topicNetwork, choice.DecideInject: topicNetwork, choice.DecideDelay: topicNetwork, choice.DecideCopyDelay: topicNetwork,
	choice.DecideLoseKind: topicNetwork, choice.DecideBurst: topicNetwork, choice.DecideBurstLose: topicNetwork, choice.DecideFrameDamage: topicNetwork, choice.DecideReset: topicNetwork,
	choice.DecideResetLoss: topicNetwork, choice.DecideRedial: topicNetwork, choice.DecideReplay: topicNetwork, choice.DecideLeaseReplay: topicNetwork, choice.DecideLeftOutLoss: topicNetwork,
	choice.DecideStaleResponse: topicNetwork, choice.DecideInheritedResponse: topicNetwork,
	choice.DecideLoopDelay: topicProcesses, choice.DecideLoopPause: topicProcesses, choice.DecideReadPause: topicProcesses, choice.DecideDown: topicProcesses,
	choice.DecideCrashPower: topicProcesses, choice.DecideCrashOps: topicProcesses, choice.DecideJobCrash: topicProcesses, choice.DecideOpenCrash: topicProcesses, choice.DecideRenameCrash: topicProcesses,
	choice.DecideJobTime: topicDisks, choice.DecideResultDelay: topicDisks, choice.DecideStall: topicDisks, choice.DecideImage: topicDisks, choice.DecideTorn: topicDisks, choice.DecideSyncFault: topicDisks,
	choice.DecideSyncLost: topicDisks, choice.DecideWritebackError: topicDisks, choice.DecideEvict: topicDisks, choice.DecideFull: topicDisks,
	choice.DecideCorrupt: topicDisks, choice.DecideCorruptFile: topicDisks, choice.DecideCorruptBatchHeader: topicDisks, choice.DecideCorruptFileHeader: topicDisks, choice.DecideCorruptOffset: topicDisks, choice.DecideCorruptBit: topicDisks, choice.DecideAfterCorruption: topicDisks, choice.DecideImages: topicDisks,
	choice.DecideIOError:      topicDisks,
	choice.DecidePartialWrite: topicDisks, choice.DecideMisread: topicDisks, choice.DecideMisreadAt: topicDisks, choice.DecideMisreadAgain: topicDisks,
	choice.DecideClockRate: topicClocks, choice.DecideClockRateDuration: topicClocks,
	choice.DecideClientOp: topicClients, choice.DecideClientKey: topicClients, choice.DecideClientArg: topicClients, choice.DecideClientNode: topicClients,
	choice.DecideReadHold:    topicClients,
	choice.DecideWeakRead:    topicClients,
	choice.DecideCancel:      topicClients,
	choice.DecideRetry:       topicClients,
	choice.DecideLockOp:      topicClients,
	choice.DecideUsers:       topicClients,
	choice.DecideMixed:       topicClients,
	choice.DecideTimersFirst: topicProcesses, choice.DecideReadAlone: topicProcesses,
	choice.DecideClientDelay: topicClients, choice.DecideClientLose: topicClients, choice.DecideClientThink: topicClients, choice.DecideBulk: topicClients,
}

// preamble is the comment at the top of a schedule file.
const preamble = `# An arakoon-sim schedule. Decisions that are not listed take their default: no fault and the shortest delay.
# Ordinals count from the start of the run. A time slot lasts half a lease period.
`

// Text returns the recording in the schedule file format. The file starts with "name value" header
// lines, followed by the steps and then one decision per line.
// Decisions are grouped by topic, and within a topic they
// appear in the order in which the run made them. A trailing "#" comment gives the simulated time
// of each decision in seconds, and describes the fault class that the line names.
func (r *Recording) Text() string {
	var b strings.Builder
	if !r.Random {
		b.WriteString(preamble)
	}
	for _, h := range headers {
		if value := h.print(r); value != "" {
			fmt.Fprintf(&b, "%s %s\n", h.name, value)
		}
	}
	if len(r.Steps) > 0 {
		b.WriteString("\n# steps\n")
	}
	for _, s := range r.Steps {
		fmt.Fprintln(&b, s.Text)
	}
	g := newWording(r.Options)
	lines := make([][]string, len(topics))
	for _, d := range r.Decisions {
		text := g.format(d)
		if r.Optional[d.Identity] {
			text = optionalPrefix + text
		}
		var comments []string
		if r.sources == nil { // a parsed decision has no time
			comments = append(comments, "at "+cluster.FormatTime(d.Time)+"s")
		}
		if description := explain(d, text); description != "" {
			comments = append(comments, description)
		}
		if comments != nil {
			text = fmt.Sprintf("%-88s # %s", text, strings.Join(comments, ": "))
		}
		lines[topicOf[d.Kind]] = append(lines[topicOf[d.Kind]], text)
	}
	for t, list := range lines {
		if list != nil {
			fmt.Fprintf(&b, "\n# %s\n%s\n", topics[t], strings.Join(list, "\n"))
		}
	}
	return b.String()
}

// A header formats and parses one "name value" line at the top of a schedule file.
type header struct {
	name  string
	print func(*Recording) string
	parse func(*Recording, string) error
}

func textHeader(name string, at func(*Recording) *string) header {
	return header{name,
		func(r *Recording) string { return strings.Join(strings.Fields(*at(r)), " ") },
		func(r *Recording, s string) error {
			*at(r) = s
			return nil
		}}
}

// nameHeader is like textHeader, but accepts only the names of a kind for which known returns true.
func nameHeader(name, kind string, at func(*Recording) *string, known func(string) bool) header {
	h := textHeader(name, at)
	h.parse = func(r *Recording, s string) error {
		if !known(s) {
			return fmt.Errorf(`sim: unknown %s %q, see "arakoon-sim checks"`, kind, s)
		}
		*at(r) = s
		return nil
	}
	return h
}

func isCheck(name string) bool {
	return slices.ContainsFunc(check.All(), func(c check.Check) bool { return c.ID == name })
}

func isException(name string) bool {
	return slices.ContainsFunc(exception.All(), func(e *exception.Exception) bool { return e.Name == name })
}

var headers = []header{
	scenarioHeader,
	choicesHeader,
	{"seed", func(r *Recording) string { return fmt.Sprint(r.Seed) }, func(r *Recording, s string) error {
		_, err := fmt.Sscanf(s, "%d", &r.Seed)
		return err
	}},
	{"options", func(r *Recording) string { return r.Options.Diff(r.defaultOptions()) }, func(r *Recording, s string) (err error) {
		r.Options, err = config.ParseOptions(r.defaultOptions(), withoutComment(s))
		return err
	}},
	nameHeader("check", "check", func(r *Recording) *string { return &r.Check }, isCheck),
	textHeader("failure", func(r *Recording) *string { return &r.Message }),
	textHeader("cause", func(r *Recording) *string { return &r.Cause }),
	nameHeader("needs", "exception", func(r *Recording) *string { return &r.Needs }, isException),
	textHeader("inject", func(r *Recording) *string { return &r.Inject }),
	textHeader("commit", func(r *Recording) *string { return &r.Commit }),
}

// ParseRecording parses a schedule in the format written by [Recording.Text]. Errors include the
// given file name and the line number. A line that injects a fault in a slot also enables its class.
func ParseRecording(file, text string) (Recording, error) {
	r := Recording{Options: config.FaultFree(), Optional: map[choice.Identity]bool{}, sources: map[choice.Identity]string{}}
	var g *wording // nil until the first decision, which ends the headers
	seen := map[choice.Identity]int{}
	seenHeaders := map[string]int{}
	for k, line := range strings.Split(strings.TrimPrefix(text, "\ufeff"), "\n") {
		wrong := func(err error) (Recording, error) { return Recording{}, fmt.Errorf("%s:%d: %w", file, k+1, err) }
		source := func(text string) string { return fmt.Sprintf("%s:%d: %q", file, k+1, text) }
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		if h := headerOf(line); h != nil && g == nil {
			if first := seenHeaders[h.name]; first > 0 {
				return wrong(fmt.Errorf("sim: duplicate of the header %q on line %d", h.name, first))
			}
			if h.name == "scenario" && len(seenHeaders) > 0 {
				return wrong(errors.New(`sim: move the header "scenario" above the other headers`))
			}
			seenHeaders[h.name] = k + 1
			value := strings.TrimSpace(line[len(h.name):])
			if value == "" {
				return wrong(fmt.Errorf("sim: the header %q has no value", h.name))
			}
			if err := h.parse(&r, value); err != nil {
				return wrong(err)
			}
			if h.name == "needs" {
				r.needsSource = source(line)
			}
			continue
		}
		if g == nil {
			g = newWording(r.Options)
		}
		line = withoutComment(line)
		sentence, optional := strings.CutPrefix(line, optionalPrefix)
		sentence = strings.TrimSpace(sentence)
		d, err := g.parse(sentence)
		if errors.Is(err, errNoDecision) {
			if err := r.addStep(line, k+1, seenHeaders["seed"] > 0); err != nil {
				return wrong(err)
			}
			continue
		}
		if err != nil {
			return wrong(err)
		}
		if seen[d.Identity] > 0 {
			return wrong(fmt.Errorf("sim: duplicate of the decision on line %d", seen[d.Identity]))
		}
		seen[d.Identity] = k + 1
		r.Decisions = append(r.Decisions, d)
		r.sources[d.Identity] = source(sentence)
		if optional {
			r.Optional[d.Identity] = true
		}
		if class := config.Fault(d.A); d.Kind == choice.DecideFault && class < config.SlotFaults {
			r.Options.Faults = r.Options.Faults.With(class)
		}
	}
	r.file = file
	if len(seenHeaders) == 0 && g == nil {
		return Recording{}, fmt.Errorf("%s:1: sim: the file is empty: see docs/reference/scenarios.md", file)
	}
	if r.Random && len(r.Steps)+len(r.Decisions) == 0 {
		return Recording{}, fmt.Errorf(`%s:%d: sim: the scenario has no steps: add a line such as "kill the master"`,
			file, seenHeaders["scenario"])
	}
	return r, nil
}

func headerOf(line string) *header {
	word, _, _ := strings.Cut(line, " ")
	if i := slices.IndexFunc(headers, func(h header) bool { return h.name == word }); i >= 0 {
		return &headers[i]
	}
	return nil
}
