package page

import "github.com/openvstorage/arakoon-go/sim/internal/story"

// Editor holds the data for the controls with which a reader edits a run.
type Editor struct {
	Run       string `json:"run"`       // scenario or seed on the static site, and otherwise ""
	Edited    bool   `json:"edited"`    // whether a fault has been added or cleared
	Schedule  string `json:"schedule"`  // text of a file that replays the run
	File      string `json:"file"`      // name under which Schedule is saved
	Hash      string `json:"hash"`      // hash of the run, as the command line prints it
	FaultsEnd int64  `json:"faultsEnd"` // time from which no fault can be added

	Introduction string `json:"introduction"` // the first comment of a guided scenario, or ""

	Switches   []Switch        `json:"switches"`
	Warnings   []string        `json:"warnings"`   // for example about faults that had no effect
	Difference *Difference     `json:"difference"` // nil if no edit has changed an event
	Captions   []story.Caption `json:"captions"`
	Menu       []MenuItem      `json:"menu"` // nil unless the page belongs to the static site
}

// A Switch is the checkbox of a fault or of an injected bug.
type Switch struct {
	ID   string `json:"id"` // identifies the fault in the address of the page
	Text string `json:"text"`
	At   int64  `json:"at"` // -1 if the fault has no known time
	On   bool   `json:"on"`
}

// A Difference describes the first event in which a run differs from the run before the latest edit.
type Difference struct {
	At  int64  `json:"at"`
	Was string `json:"was"`
	Now string `json:"now"`
}

// A MenuItem offers a guided scenario.
type MenuItem struct {
	Run   string `json:"run"`
	Title string `json:"title"`
	Bug   bool   `json:"bug"` // whether the scenario injects a bug
}

// WorkerScript returns the file worker.js of the static site.
func WorkerScript() []byte { return []byte(asset("worker.js")) }
