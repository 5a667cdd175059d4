package whatif

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/page"
	"github.com/openvstorage/arakoon-go/sim/internal/replay"
	"github.com/openvstorage/arakoon-go/sim/internal/story"
	"github.com/openvstorage/arakoon-go/sim/internal/timeline"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// A Simulator runs the edits of a page. It is not safe for concurrent use.
type Simulator struct {
	// Original is the run to edit. If it is nil, the address selects a guided scenario or a seed.
	Original *replay.Recording
	Name     string // title of the page
	Commit   string // Git commit of this binary
	Command  string // command that runs a saved file, without the name of that file

	// Inject enables the comma-separated bugs, and disables all others.
	Inject func(bugs string) error
	// Run runs a world like Command does.
	Run func(*cluster.World) cluster.Result

	// These fields cache the runs that the next request probably needs. They never affect a response.
	original     *original
	lastFragment string
	lastTrace    []trace.Event
}

// MaxRequestBytes is the size of the largest request.
const MaxRequestBytes = 64 << 10

// maxSiteEvents bounds the time and the memory that a link to the static site can consume.
const maxSiteEvents = 100_000

// savedFile is the name under which the page saves a run.
const savedFile = "what-if.scenario"

// A request holds the fragments of two addresses.
type request struct {
	Address  string `json:"address"`
	Previous string `json:"previous"` // the run that the page shows until the response arrives
	Visitor  bool   `json:"visitor"`  // whether the visitor's page sends the request
}

// A response is the result of one request of the browser. It holds a timeline for [page.Render], the state of an
// interactive session, or an error.
type response struct {
	Data    *page.Data  `json:"data"`
	History string      `json:"history"`
	Visit   *page.Visit `json:"visit,omitempty"`
	Error   string      `json:"error,omitempty"`
}

// Page returns the HTML page with the default run.
func (s *Simulator) Page() ([]byte, error) {
	r, err := s.simulate("")
	if err != nil {
		return nil, err
	}
	if s.Original == nil {
		if r.Data.Editor.Menu, err = menuOf(tour); err != nil {
			return nil, err
		}
	}
	return page.Render(r.Data, r.History)
}

// Handle returns the response to an untrusted request of the page. Both are JSON.
func (s *Simulator) Handle(requestJSON []byte) []byte {
	r, err := s.handle(requestJSON)
	if err != nil {
		r = response{Error: fmt.Sprintf("Cannot simulate this run: %v.", err)}
	}
	text, err := json.Marshal(r)
	if err != nil {
		panic(err) // cannot happen, because a response is plain data
	}
	return text
}

func (s *Simulator) handle(requestJSON []byte) (response, error) {
	if len(requestJSON) > MaxRequestBytes {
		return response{}, errors.New("the address is too long. Save the scenario and edit the file")
	}
	var req request
	if err := json.Unmarshal(requestJSON, &req); err != nil {
		return response{}, err
	}
	if req.Visitor && s.Original == nil {
		visit, err := s.visit(req.Address)
		return response{Visit: visit}, err
	}
	a, err := s.parse(req.Address)
	if err != nil {
		return response{}, err
	}
	if !a.edited() {
		return s.simulate(req.Address)
	}
	// The edits of a link that was just opened are compared with the original.
	if previous, err := s.parse(req.Previous); err != nil || previous.run != a.run {
		req.Previous = url.Values{"run": {a.run}}.Encode()
	}
	if s.lastTrace == nil || s.lastFragment != req.Previous {
		if _, err := s.simulate(req.Previous); err != nil {
			return response{}, err
		}
	}
	before := s.lastTrace
	r, err := s.simulate(req.Address)
	if err == nil {
		r.Data.Editor.Difference = firstDifference(before, s.lastTrace)
	}
	return r, err
}

func (s *Simulator) parse(fragment string) (address, error) {
	a, err := parseAddress(fragment)
	if s.Original == nil {
		a.run = cmp.Or(a.run, tour[0])
	} else if a.run != "" {
		return a, errors.New("this server runs only " + s.Name + ". Remove the parameter run from the address")
	}
	return a, err
}

// simulate runs the edited schedule of an address, and sets lastTrace.
func (s *Simulator) simulate(fragment string) (response, error) {
	a, err := s.parse(fragment)
	if err != nil {
		return response{}, err
	}
	if err := s.loadOriginal(a.run); err != nil {
		return response{}, err
	}
	rec, switches, err := s.original.edit(a)
	if err != nil {
		return response{}, err
	}
	rec.Commit = s.Commit
	editor := &page.Editor{Run: a.run, Edited: a.edited(), Schedule: rec.Text(), File: savedFile, Switches: switches}
	parsed, err := replay.ParseRecording(savedFile, editor.Schedule)
	if err != nil {
		return response{}, err
	}
	w, err := s.world(&parsed)
	if err != nil {
		return response{}, err
	}
	narrator := story.Watch(w)
	t := narrator.Timeline
	result, err := s.run(w)
	if err != nil {
		return response{}, err
	}
	s.lastFragment = fragment
	s.lastTrace = t.Entries

	editor.FaultsEnd = min(w.End(), s.original.faultsEnd)
	var lost []string
	if a.edited() {
		lost = s.original.excuse(&rec, &result)
		editor.Schedule = rec.Text()
		parsed.Optional = rec.Optional
	}
	editor.Introduction = s.original.introduction
	editor.Captions = narrator.Story().Captions
	editor.Warnings = parsed.Unapplied(&result)
	incomplete := len(editor.Warnings) > 0
	if len(lost) > 0 {
		warning := fmt.Sprintf("Faults that have lost their effect: %d. The first is: %s", len(lost), lost[0])
		editor.Warnings = append(editor.Warnings, warning)
	}
	r, err := s.describe(editor, t, &result, rec.Inject)
	r.Data.Incomplete = incomplete
	return r, err
}

func (s *Simulator) describe(e *page.Editor, t *timeline.Timeline, r *cluster.Result, bugs string) (response, error) {
	from := PageStart(t)
	if from > 0 {
		e.Warnings = append(e.Warnings, "The run is long, so the page begins at "+cluster.FormatTime(from)+" s.")
	}
	e.Hash = fmt.Sprintf("%016x", r.Hash)
	data, history, err := Describe(s.Name, t.Between(from, 0), r)
	if s.original.rec.Random {
		data.Decisions = nil // the steps have switches, and the rest is incidental
	}
	data.Editor = e
	data.Commit = s.Commit
	data.Replay = s.Command + " " + savedFile
	if s.Original == nil && bugs != "" {
		data.Replay = siteCommandWithBugs + " " + savedFile
	}
	return response{Data: data, History: history}, err
}

// loadOriginal sets s.original to the named run.
func (s *Simulator) loadOriginal(run string) (err error) {
	if s.original != nil && s.original.run == run {
		return nil
	}
	var source siteRun
	if s.Original != nil {
		source.Recording = *s.Original
	} else if source, err = loadSiteRun(run); err != nil {
		return err
	}
	w, err := s.world(&source.Recording)
	if err != nil {
		return err
	}
	result, err := s.run(w)
	if err != nil {
		return err
	}
	s.original = newOriginal(run, source.Recording, &result)
	s.original.faultsEnd = w.End()
	s.original.introduction = source.introduction
	return nil
}

func (s *Simulator) world(rec *replay.Recording) (*cluster.World, error) {
	if err := s.Inject(rec.Inject); err != nil {
		return nil, err
	}
	w := rec.World()
	if s.Original == nil {
		w.Limit = maxSiteEvents
	}
	return w, nil
}

func (s *Simulator) run(w *cluster.World) (cluster.Result, error) {
	result := s.Run(w)
	return result, checkLength(w)
}

// checkLength returns an error if a run was cut short, because its checks then prove nothing.
func checkLength(w *cluster.World) error {
	if w.Limit > 0 && w.Stats.Events >= w.Limit {
		return fmt.Errorf("it has more than %d events. Use arakoon-sim show --serve for long runs", w.Limit)
	}
	return nil
}
