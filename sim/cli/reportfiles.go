package cli

import (
	"encoding/xml"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/pflag"
)

// reportFiles are the files that a hunt writes, each if it was given a name.
type reportFiles struct{ json, junit string }

func (f *reportFiles) flags(flags *pflag.FlagSet) {
	flags.StringVar(&f.json, "json", "", "write a report to this file")
	flags.StringVar(&f.junit, "junit", "", "write a report to this file, as JUnit XML")
}

// open finds out whether the files can be written.
func (f *reportFiles) open() error {
	for _, name := range []string{f.json, f.junit} {
		if name == "" {
			continue
		}
		file, err := os.OpenFile(name, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
		if err != nil {
			return err
		}
		if err := file.Close(); err != nil {
			return err
		}
	}
	return nil
}

// write writes the reports.
func (f *reportFiles) write(s *summary) error {
	if f.json != "" {
		file, err := os.Create(f.json)
		if err != nil {
			return err
		}
		err = printJSON(file, s)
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
	text, err := xml.MarshalIndent(junitOf(s), "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(f.junit, append([]byte(xml.Header), append(text, '\n')...), 0o644)
}

// What a JUnit report has: one suite; in it one case that stands for all seeds that
// went well, one per seed that failed, and one per goal that was missed.
type (
	junitSuite struct {
		XMLName  xml.Name    `xml:"testsuite"`
		Name     string      `xml:"name,attr"`
		Tests    int         `xml:"tests,attr"`
		Failures int         `xml:"failures,attr"`
		Time     string      `xml:"time,attr"`
		Cases    []junitCase `xml:"testcase"`
	}
	junitCase struct {
		Class   string        `xml:"classname,attr"`
		Name    string        `xml:"name,attr"`
		Time    string        `xml:"time,attr,omitempty"`
		Failure *junitFailure `xml:"failure"`
		Output  string        `xml:"system-out,omitempty"`
	}
	junitFailure struct {
		Kind    string `xml:"type,attr"`
		Message string `xml:"message,attr"`
		Text    string `xml:",chardata"`
	}
)

func junitOf(s *summary) *junitSuite {
	class := "arakoon-sim.hunt." + s.Profile
	suite := &junitSuite{Name: "arakoon-sim hunt", Time: fmt.Sprintf("%.1f", s.Seconds)}
	suite.Cases = append(suite.Cases, junitCase{Class: class, Name: "seeds", Time: suite.Time,
		Output: fmt.Sprintf("commit %s: %d seeds, %d events, %s virtual seconds", s.Commit, s.Seeds, s.Stats.Events, s.Virtual)})
	for _, o := range s.Failures {
		first, _, _ := strings.Cut(o.Text, "\n")
		suite.Cases = append(suite.Cases, junitCase{Class: class, Name: o.Run,
			Failure: &junitFailure{Kind: o.Check, Message: o.Check + ": " + first, Text: o.Text + "\n" + o.Replay}})
	}
	for _, miss := range s.Misses {
		suite.Cases = append(suite.Cases, junitCase{Class: class, Name: "goal: " + miss,
			Failure: &junitFailure{Kind: "coverage", Message: miss, Text: miss}})
	}
	suite.Tests = len(suite.Cases)
	suite.Failures = len(suite.Cases) - 1
	return suite
}
