package cli

import (
	"encoding/xml"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/pflag"
)

// reportFiles holds the paths of the reports that the fuzz command writes. An empty path disables
// that report.
type reportFiles struct{ json, junit string }

func (f *reportFiles) flags(flags *pflag.FlagSet) {
	flags.StringVar(&f.json, "json", "", "write a JSON report to this file")
	flags.StringVar(&f.junit, "junit", "", "write a JUnit XML report to this file")
}

// open verifies that the report files are writable, creating them if necessary.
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

// write writes the summary to the requested JSON and JUnit files.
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

// These types define the JUnit report. It has a single suite with one test case for all passing
// seeds, one for each failed seed, and one for each missed coverage target.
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
	class := "arakoon-sim.fuzz." + s.Profile
	suite := &junitSuite{Name: "arakoon-sim fuzz", Time: fmt.Sprintf("%.1f", s.Seconds)}
	suite.Cases = append(suite.Cases, junitCase{Class: class, Name: "seeds", Time: suite.Time,
		Output: fmt.Sprintf("commit %s: %d seeds, %d events, %s virtual seconds", s.Commit, s.Seeds, s.Stats.Events, s.Virtual)})
	for _, o := range s.Failures {
		first, _, _ := strings.Cut(o.Text, "\n")
		suite.Cases = append(suite.Cases, junitCase{Class: class, Name: o.Run,
			Failure: &junitFailure{Kind: o.Check, Message: o.Check + ": " + first, Text: o.Text + "\n" + o.Replay}})
	}
	for _, miss := range s.Misses {
		suite.Cases = append(suite.Cases, junitCase{Class: class, Name: "target: " + miss,
			Failure: &junitFailure{Kind: "coverage", Message: miss, Text: miss}})
	}
	suite.Tests = len(suite.Cases)
	suite.Failures = len(suite.Cases) - 1
	return suite
}
