package cli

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

// progressMeter reports the progress of a long operation on standard error. On a terminal, it
// rewrites one line. Otherwise it prints a line at each logProgressInterval, so a short operation
// prints nothing. It is not safe for concurrent use.
type progressMeter struct {
	w        io.Writer
	terminal bool
	interval time.Duration
	last     time.Time // time of the most recent report, or of the start
	width    int       // length of the line that the terminal shows
}

// newProgress returns a progressMeter. The caller must call clear before it prints anything else.
func (a *app) newProgress() *progressMeter {
	p := &progressMeter{w: a.stderr, terminal: isTerminal(a.stderr), interval: logProgressInterval, last: time.Now()}
	if p.terminal {
		p.interval = terminalProgressInterval
	}
	return p
}

// printf reports one line, unless the previous report is too recent.
func (p *progressMeter) printf(format string, args ...any) {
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

// bytes reports that done out of total bytes have been processed. total is 0 if it is unknown.
func (p *progressMeter) bytes(activity string, done, total int64) {
	if total <= 0 {
		p.printf("%s: %s", activity, size(done))
		return
	}
	p.printf("%s: %s of %s", activity, size(done), size(total))
}

// clear removes the report from the terminal. The meter can be used again afterwards.
func (p *progressMeter) clear() {
	if p.width > 0 {
		fmt.Fprintf(p.w, "\r%*s\r", p.width, "")
		p.width = 0
	}
}

// progress returns a function that reports done and total. The report is cleared when done reaches
// total.
func (a *app) progress(what string) func(done, total int) {
	p := a.newProgress()
	return func(done, total int) {
		if done >= total {
			p.clear()
			return
		}
		p.printf("%s %d of %d", what, done, total)
	}
}
