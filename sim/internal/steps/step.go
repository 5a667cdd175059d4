package steps

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Step is one handwritten line of a schedule. It is immutable, so runs may share it.
type Step struct {
	Text string // the line without its comment
	Line int    // line number in the parsed file

	// A timed step begins a new sequence at the time At. Any other step follows the preceding one.
	Timed bool
	At    time.Duration

	optional   bool   // the fault need not have an effect
	background bool   // the next step does not wait for this one
	trigger    *claim // condition that the step waits for, or nil

	// A step has either an action with its arguments, or an expectation.
	action   *action
	args     arguments
	expected *claim

	span   time.Duration // the duration after "for", or 0
	within time.Duration // the duration after "within", or 0
}

// A claim is a condition with its arguments.
type claim struct {
	*condition
	text    string // the condition as it was written
	negated bool
	args    arguments
}

// IsFault reports whether the step injects a fault or sends an admin request.
func (s Step) IsFault() bool { return s.action != nil && s.action.kind != notAFault }

// IsExpectation reports whether the step states an expectation.
func (s Step) IsExpectation() bool { return s.expected != nil }

// Template returns the form of the step's action, such as "kill NODES", or "" if the step has no action.
func (s Step) Template() string {
	if s.action == nil {
		return ""
	}
	return s.action.template
}

func (s Step) sleeps() bool { return s.Template() == waitTemplate }

// Without returns a copy of all without the step at index k. If later steps depend on the time or the
// trigger of that step, a step that does nothing takes its place.
func Without(all []Step, k int) []Step {
	s := all[k]
	rest := slices.Clone(all)
	endsSequence := k+1 == len(all) || all[k+1].Timed
	if s.trigger == nil && (endsSequence || !s.Timed) {
		return slices.Delete(rest, k, k+1)
	}
	prefixes := strings.ReplaceAll(s.Text[:strings.LastIndex(s.Text, ":")], "optional: ", "")
	placeholder, err := Parse(strings.TrimSuffix(prefixes, ": optional")+": wait 0s", s.Line, all[:k])
	if err != nil {
		panic("sim: the prefixes of a valid step are invalid: " + err.Error())
	}
	rest[k] = placeholder
	return rest
}

// Parse parses the text of a step. The earlier steps of the file define the names that it may use.
func Parse(text string, line int, earlier []Step) (Step, error) {
	parts := strings.Split(text, ":")
	for k := range parts {
		parts[k] = strings.Join(strings.Fields(parts[k]), " ")
	}
	s := Step{Text: strings.Join(parts, ": "), Line: line}
	if len(strings.Fields(s.Text)) > maxWords {
		return Step{}, fmt.Errorf("a step has at most %d words: write one step per line", maxWords)
	}
	var p parser
	for k := range earlier {
		p.learnNames(&earlier[k])
	}
	for _, prefix := range parts[:len(parts)-1] {
		if err := p.prefix(&s, prefix); err != nil {
			return Step{}, err
		}
		p.learnNames(&s)
	}
	if err := p.body(&s, parts[len(parts)-1]); err != nil {
		return Step{}, err
	}
	return s, s.validate()
}

// maxWords bounds the work of matching a line.
const maxWords = 100

// A parser holds the names of nodes that are defined at one line of a file.
type parser struct{ names []string }

func (p *parser) learnNames(s *Step) {
	if s.args.name != "" {
		p.names = append(p.names, s.args.name)
	}
	if s.trigger != nil && s.trigger.args.message != 0 {
		p.names = append(p.names, theSender)
	}
}

// prefixes lists the forms that may precede a colon.
var prefixes = []string{"at TIME", "when CONDITION", "background", "optional"}

func (p *parser) prefix(s *Step, text string) (err error) {
	keyword, rest, _ := strings.Cut(text, " ")
	switch {
	case keyword == "at" && (s.Timed || s.trigger != nil), keyword == "when" && s.trigger != nil:
		return errors.New(`a step may have one "at" followed by one "when": move the others to separate steps`)
	case keyword == "at":
		s.Timed = true
		s.At, err = parseTime(rest)
	case keyword == "when":
		s.trigger, err = p.claim(rest)
	case text == "background":
		s.background = true
	case text == "optional":
		s.optional = true
	default:
		return fmt.Errorf("unknown prefix %q: expected one of %s", text, strings.Join(prefixes, ", "))
	}
	return err
}

// body parses the part of a step after its prefixes.
func (p *parser) body(s *Step, text string) (err error) {
	if strings.HasPrefix(text, "at ") || strings.HasPrefix(text, "when ") {
		return errors.New(`a colon must follow the time or the condition, as in "at 2s: kill n1"`)
	}
	if strings.HasPrefix(text, "stop the clock") {
		return errors.New(`a clock stops together with its process: write "suspend NODES"`)
	}
	if text, s.span, err = cutTime(text, " for "); err != nil {
		return err
	}
	if text, s.within, err = cutTime(text, " within "); err != nil {
		return err
	}
	if rest, ok := strings.CutPrefix(text, "expect "); ok {
		s.expected, err = p.claim(rest)
		return err
	}
	k, args, err := p.lookUp(actionTemplates(), text)
	if errors.Is(err, errNoMatch) {
		return fmt.Errorf("%w %q: did you mean %q?", ErrUnknown, text, Closest(text, Templates()))
	} else if err != nil {
		return err
	}
	if slices.ContainsFunc(args.selectors, func(s selector) bool { return s.either }) {
		return errors.New(`"or" and "any node" belong in conditions: did you mean "and", "all nodes" or "a follower"?`)
	}
	s.action = &actions[k]
	s.args = args
	return nil
}

// ErrUnknown is wrapped by the error for a line that does not have the form of any step.
var ErrUnknown = errors.New("unknown step")

// cutTime removes a keyword and the positive duration after it from the end of text.
func cutTime(text, keyword string) (rest string, d time.Duration, err error) {
	rest, value, found := strings.Cut(text, keyword)
	if !found {
		return text, 0, nil
	}
	if rest == "wait" {
		return "", 0, errors.New(`write "wait TIME", or "expect CONDITION within TIME"`)
	}
	d, err = parseTime(value)
	if err == nil && d == 0 {
		err = fmt.Errorf("the time after %q must be positive, such as 2s", strings.TrimSpace(keyword))
	}
	return rest, d, err
}

func (p *parser) claim(text string) (*claim, error) {
	templates := conditionTemplates()
	k, args, err := p.lookUp(templates, text)
	if errors.Is(err, errNoMatch) {
		return nil, fmt.Errorf("unknown condition %q: did you mean %q?", text, Closest(text, templates))
	} else if err != nil {
		return nil, err
	}
	return &claim{condition: &conditions[k/2], text: text, negated: k%2 == 1, args: args}, nil
}

// validate rejects the combinations that are meaningless, or that would hold in every run.
func (s *Step) validate() error {
	expectsEvent := s.expected != nil && s.expected.event
	switch {
	case s.optional && !s.IsFault():
		return errors.New(`only a fault or an admin request can be optional: remove "optional:"`)
	case s.trigger != nil && s.trigger.event && s.trigger.negated:
		return fmt.Errorf(`this trigger would fire at once: did you mean "when %s"?`, s.trigger.positive)
	case s.span > 0 && s.within > 0:
		return errors.New(`a step cannot have both "within" and "for": write two steps`)
	case expectsEvent && s.expected.negated && s.span == 0:
		return errors.New(`this expectation must end with a duration, such as "for 2s"`)
	case expectsEvent && !s.expected.negated && s.within == 0:
		return errors.New(`this expectation must end with a deadline, such as "within 2s"`)
	case s.action == nil:
		return nil
	case s.within > 0:
		return errors.New(`only an expectation has a deadline: remove "within" and its time`)
	case s.span > 0 && s.action.kind < healable:
		return errors.New(`this step has no duration: remove "for" and its time`)
	case s.span == 0 && s.action.kind == fixedSpan:
		return errors.New(`this fault must end with a duration, such as "for 2s"`)
	default:
		return nil
	}
}

// Templates returns the forms of all actions and expectations. Words in capitals are placeholders.
func Templates() []string {
	all := actionTemplates()
	for _, template := range conditionTemplates() {
		all = append(all, "expect "+template)
	}
	return all
}

func actionTemplates() (all []string) {
	for _, a := range actions {
		all = append(all, a.template)
	}
	return all
}

// conditionTemplates returns the positive and then the negative form of each condition.
func conditionTemplates() (all []string) {
	for _, c := range conditions {
		all = append(all, c.positive, c.negative)
	}
	return all
}
