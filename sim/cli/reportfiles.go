package cli

import (
	"encoding/xml"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/pflag"
)

// reportFiles holds the paths of the reports that the fuzz and merge commands write. An empty path
// disables that report.
type reportFiles struct {
	json, junit, markdown string
	link                  string // address of the timelines, see markdown.link
}

func (f *reportFiles) paths() []string { return []string{f.json, f.junit, f.markdown} }

func (f *reportFiles) flags(flags *pflag.FlagSet) {
	flags.StringVar(&f.json, "json", "", "write a JSON report to this file")
	flags.StringVar(&f.junit, "junit", "", "write a JUnit XML report to this file")
	flags.StringVar(&f.markdown, "summary", "", "write a Markdown summary to this file")
	flags.StringVar(&f.link, "link", "",
		"URL to which the summary links a timeline, with {path} for its path (default: a relative link)")
}

// open verifies that the report files are writable, and leaves them empty. Otherwise a process that
// is killed would leave the report of an earlier run behind, which could be taken for its result.
func (f *reportFiles) open() error {
	if f.link != "" && f.markdown == "" {
		return usagef("--link applies only to the summary: add --summary FILE")
	}
	for _, name := range f.paths() {
		if name == "" {
			continue
		}
		file, err := os.OpenFile(name, os.O_TRUNC|os.O_CREATE|os.O_WRONLY, 0o644)
		if err != nil {
			return err
		}
		if err := file.Close(); err != nil {
			return err
		}
	}
	return nil
}

// write writes the requested files. report contains s, and failed holds the failed test cases for JUnit.
func (f *reportFiles) write(report any, s *sweepResults, failed []junitCase) error {
	if f.markdown != "" {
		if err := os.WriteFile(f.markdown, []byte(markdownOf(s, f)), 0o644); err != nil {
			return err
		}
	}
	if f.json != "" {
		file, err := os.Create(f.json)
		if err != nil {
			return err
		}
		err = printJSON(file, report)
		if closed := file.Close(); err == nil {
			err = closed
		}
		if err != nil {
			return err
		}
	}
	if f.junit == "" {
		return nil
	}
	text, err := xml.MarshalIndent(junitOf(s, failed), "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(f.junit, append([]byte(xml.Header), append(text, '\n')...), 0o644)
}

// These types define the JUnit report. It has a single suite with one test case for all passing
// seeds, one for each failure, and one for each missed or skipped coverage target. The class name of a failure
// ends with the class of its check.
type (
	junitSuite struct {
		XMLName  xml.Name    `xml:"testsuite"`
		Name     string      `xml:"name,attr"`
		Tests    int         `xml:"tests,attr"`
		Failures int         `xml:"failures,attr"`
		Skipped  int         `xml:"skipped,attr"`
		Time     string      `xml:"time,attr"`
		Cases    []junitCase `xml:"testcase"`
	}
	junitCase struct {
		Class   string        `xml:"classname,attr"`
		Name    string        `xml:"name,attr"`
		Time    string        `xml:"time,attr,omitempty"`
		Failure *junitFailure `xml:"failure"`
		Skipped *junitSkipped `xml:"skipped"`
		Output  string        `xml:"system-out,omitempty"`
	}
	junitSkipped struct {
		Message string `xml:"message,attr"`
	}
	junitFailure struct {
		Kind    string `xml:"type,attr"`
		Message string `xml:"message,attr"`
		Text    string `xml:",chardata"`
	}
)

// junitOf returns the JUnit report for s, with the given failed test cases.
func junitOf(s *sweepResults, failed []junitCase) *junitSuite {
	suite := &junitSuite{Name: "arakoon-sim " + s.Command, Time: fmt.Sprintf("%.1f", s.Seconds)}
	suite.Cases = append(suite.Cases, junitCase{Name: "seeds", Time: suite.Time,
		Output: fmt.Sprintf("commit %s: %d seeds, %d events, %s virtual seconds", s.Commit, s.Seeds, s.Stats.Events, s.Virtual)})
	for _, text := range s.Errors {
		failed = append(failed, junitCase{Name: "reports: " + firstLine(text),
			Failure: &junitFailure{Kind: "incomplete", Message: firstLine(text), Text: text}})
	}
	for _, c := range s.Canaries {
		if !c.Found {
			failed = append(failed, junitCase{Name: "canary: " + c.Bug,
				Failure: &junitFailure{Kind: "canary", Message: c.String(), Text: c.String()}})
		}
	}
	suite.Cases = append(suite.Cases, failed...)
	for _, miss := range s.Misses {
		suite.Cases = append(suite.Cases, junitCase{Name: "target: " + miss,
			Failure: &junitFailure{Kind: "coverage", Message: miss, Text: miss}})
	}
	for _, skipped := range s.Skipped {
		suite.Cases = append(suite.Cases, junitCase{Name: "targets: " + skipped, Skipped: &junitSkipped{Message: skipped}})
	}
	for i, c := range suite.Cases {
		suite.Cases[i].Class = strings.TrimSuffix("arakoon-sim."+s.Command+"."+s.Profile+"."+c.Class, ".")
	}
	suite.Tests = len(suite.Cases)
	suite.Skipped = len(s.Skipped)
	suite.Failures = len(failed) + len(s.Misses)
	return suite
}

// seedCases returns one test case for each failed seed.
func seedCases(failures []outcome) []junitCase {
	var cases []junitCase
	for _, o := range failures {
		cases = append(cases, junitCase{Class: classOf(o.Check).String(), Name: o.Run,
			Failure: &junitFailure{Kind: o.Check, Message: o.Check + ": " + firstLine(o.Text), Text: o.Text + "\n" + o.Replay}})
	}
	return cases
}
