package term

import (
	"fmt"
	"io"
	"time"
)

// These are the minimum intervals between two progress reports.
const (
	terminalProgressInterval = 100 * time.Millisecond
	logProgressInterval      = 10 * time.Second
)

// ProgressMeter reports the progress of a long operation on standard error. On a terminal, it
// rewrites one line. Otherwise it prints a line at each logProgressInterval, so a short operation
// prints nothing. It is not safe for concurrent use.
type ProgressMeter struct {
	w        io.Writer
	terminal bool
	interval time.Duration
	last     time.Time // time of the most recent report, or of the start
	width    int       // length of the line that the terminal shows
}

// NewProgress returns a ProgressMeter. The caller must call Clear before it prints anything else.
func (a *App) NewProgress() *ProgressMeter {
	p := &ProgressMeter{w: a.Stderr, terminal: IsTerminal(a.Stderr), interval: logProgressInterval, last: time.Now()}
	if p.terminal {
		p.interval = terminalProgressInterval
	}
	return p
}

// Printf reports one line, unless the previous report is too recent.
func (p *ProgressMeter) Printf(format string, args ...any) {
	if time.Since(p.last) < p.interval {
		return
	}
	p.last = time.Now()
	line := fmt.Sprintf(format, args...)
	if !p.terminal {
		fmt.Fprintln(p.w, line)
		return
	}
	fmt.Fprintf(p.w, "\r%-*s", p.width, line)
	p.width = len(line)
}

// Bytes reports that done out of total bytes have been processed. total is 0 if it is unknown.
func (p *ProgressMeter) Bytes(activity string, done, total int64) {
	if total <= 0 {
		p.Printf("%s: %s", activity, FormatSize(done))
		return
	}
	p.Printf("%s: %s of %s", activity, FormatSize(done), FormatSize(total))
}

// Clear removes the report from the terminal. The meter can be used again afterwards.
func (p *ProgressMeter) Clear() {
	if p.width > 0 {
		fmt.Fprintf(p.w, "\r%*s\r", p.width, "")
		p.width = 0
	}
}

// CountProgress returns a function that reports done and total. The report is cleared when done reaches
// total.
func (a *App) CountProgress(what string) func(done, total int) {
	p := a.NewProgress()
	return func(done, total int) {
		if done >= total {
			p.Clear()
			return
		}
		p.Printf("%s %d of %d", what, done, total)
	}
}
