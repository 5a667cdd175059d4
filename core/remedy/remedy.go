// Package remedy represents the next step that a message gives to an operator.
//
// A node is started either with a configuration file or with etcd's flags, and many steps differ between the two.
// A [Step] holds a text and the commands for each. The code that finds a problem creates the step, and the code that
// shows the problem selects the form. Neither has to search the text of a message.
//
// All values are immutable and safe for concurrent use. This package is not a supported API.
package remedy

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// separator stands between the description of a problem and the advice on what to do next.
//
//archcheck:allow advice because this is the format of all advice
const separator = ". Next: "

// A Form is a step for one way of starting a node.
type Form struct {
	Text string `json:"text"`
	// Commands lists the commands that Text names, in their order. They may be alternatives, and Text states their
	// conditions. A word in capitals, such as DIR, stands for a value that only the operator knows.
	Commands []string `json:"commands,omitempty"`
}

// A Step tells an operator what to do next. The zero value means that there is no step.
type Step struct {
	File  Form // for a node with a configuration file
	Flags Form // for a node with etcd's flags
}

// Do formats a step as [fmt.Sprintf] does. An argument of type Step contributes its text and its commands to each form.
func Do(format string, args ...any) Step {
	return Step{File: compose(false, format, args), Flags: compose(true, format, args)}
}

func compose(etcdFlags bool, format string, args []any) (f Form) {
	args = slices.Clone(args)
	for i, arg := range args {
		if step, ok := arg.(Step); ok {
			args[i] = step.For(etcdFlags).Text
			f.Commands = append(f.Commands, step.For(etcdFlags).Commands...)
		}
	}
	f.Text = fmt.Sprintf(format, args...)
	return f
}

// Command formats a step that consists of one command line.
func Command(format string, args ...any) Step {
	line := fmt.Sprintf(format, args...)
	form := Form{Text: line, Commands: []string{line}}
	return Step{form, form}
}

// Either combines two steps. The result has the form of the argument file for a node with a configuration file,
// and the form of the argument flags for a node with etcd's flags.
func Either(file, flags Step) Step { return Step{File: file.File, Flags: flags.Flags} }

// For returns the form for a node that was started with etcd's flags, or else with a configuration file.
func (s Step) For(etcdFlags bool) Form {
	if etcdFlags {
		return s.Flags
	}
	return s.File
}

// IsZero reports whether s stands for no step.
func (s Step) IsZero() bool { return s.File.Text == "" }

// String returns the text for a node with a configuration file.
func (s Step) String() string { return s.File.Text }

// MarshalText returns the same text as String, so that any logger can print a step.
func (s Step) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// A Message describes a problem and its optional step. Problem is empty if nothing is wrong.
type Message struct {
	Problem string
	Next    Step
}

// For returns the text "problem. Next: step", with the form of the step that [Step.For] selects.
func (m Message) For(etcdFlags bool) string {
	if text := m.Next.For(etcdFlags).Text; text != "" {
		return m.Problem + separator + text
	}
	return m.Problem
}

// String returns the text for a node with a configuration file.
func (m Message) String() string { return m.For(false) }

// MarshalText returns the same text as String, so that any logger can print a message.
func (m Message) MarshalText() ([]byte, error) { return []byte(m.String()), nil }

// After returns a copy of m whose Problem begins with prefix.
func (m Message) After(prefix string) Message { return Message{prefix + m.Problem, m.Next} }

// An Error is an error with a step. Its text must be that of a [Message] with this step.
type Error interface {
	error
	NextStep() Step
}

type wrapped struct {
	err  error
	next Step
}

func (e *wrapped) Error() string  { return Message{e.err.Error(), e.next}.String() }
func (e *wrapped) NextStep() Step { return e.next }
func (e *wrapped) Unwrap() error  { return e.err }

// Wrap returns an [Error] that adds a step to err.
func Wrap(err error, next Step) error { return &wrapped{err, next} }

// Split separates the text of err from the step of the first [Error] that it wraps.
func Split(err error) Message {
	e, ok := errors.AsType[Error](err)
	if !ok {
		return Message{Problem: err.Error()}
	}
	problem, rest, found := strings.Cut(err.Error(), separator+e.NextStep().String())
	if !found { // an outer error has omitted the text of e
		return Message{Problem: problem}
	}
	return Message{problem + rest, e.NextStep()}
}

type adapted struct{ error }

func (e adapted) Error() string { return Split(e.error).For(true) }
func (e adapted) Unwrap() error { return e.error }

// Adapt returns an error that wraps err, and whose text has the form of the step that [Step.For] selects. It returns
// err unchanged if err is nil or already has this form.
func Adapt(err error, etcdFlags bool) error {
	if e, ok := errors.AsType[Error](err); ok && e.NextStep().For(etcdFlags).Text != e.NextStep().String() {
		return adapted{err}
	}
	return err
}

// Steps accompanies a report that holds messages as text. It maps each such text to its step, so that another
// process can restore the values.
type Steps map[string]Form

// Add records the step of m in the form that [Step.For] selects, and returns the text of m.
func (s *Steps) Add(m Message, etcdFlags bool) string {
	text := m.For(etcdFlags)
	if m.Next.IsZero() {
		return text
	}
	if *s == nil {
		*s = Steps{}
	}
	(*s)[text] = m.Next.For(etcdFlags)
	return text
}

// Message returns the message with the given text. If no step is recorded, as in a report of release 0.4.0, the
// whole text is the problem.
func (s Steps) Message(text string) Message {
	form := s[text]
	return Message{strings.TrimSuffix(text, separator+form.Text), Step{form, form}}
}
