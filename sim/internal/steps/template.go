package steps

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// arguments holds the values of the placeholders of one phrase.
type arguments struct {
	selectors  []selector // one for each NODES
	time       time.Duration
	count      int
	ppm        int              // the value of PERCENT, in parts per million
	message    core.MessageKind // 0 if the phrase has no MESSAGE
	name       string
	key, value string // the values of KEY and VALUE
}

const (
	maxTime  = time.Hour
	maxCount = 10_000
)

var (
	placeholderWord = regexp.MustCompile(`^[A-Z]+$`)
	validName       = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_-]*$`)
	validWord       = regexp.MustCompile(`^[\pL\pN_./-]{1,24}$`)
	errNoMatch      = errors.New("no template matches")
)

// lookUp returns the index of the template that matches text, and the values of its placeholders. If
// several templates match, the one with the most literal words is used.
func (p *parser) lookUp(templates []string, text string) (index int, args arguments, err error) {
	var bindings []binding
	index = -1
	for k, template := range templates {
		found, ok := match(strings.Fields(template), strings.Fields(text))
		if ok && (index < 0 || literals(template) > literals(templates[index])) {
			index = k
			bindings = found
		}
	}
	if index < 0 {
		return 0, args, errNoMatch
	}
	for _, b := range bindings {
		if err := p.argument(&args, b); err != nil {
			return 0, args, err
		}
	}
	return index, args, nil
}

func literals(template string) int {
	return len(slices.DeleteFunc(strings.Fields(template), placeholderWord.MatchString))
}

// A binding holds the text that a placeholder has matched.
type binding struct{ placeholder, text string }

// inflections holds pairs of words that are interchangeable.
var inflections = map[string]string{ // never iterated, so map order cannot affect a run
	"an": "a", "are": "is", "have": "has", "disks": "disk", "key": "keys", "writer": "writers",
	"write": "writes", "succeeds": "succeed", "votes": "vote", "do": "does", "lack": "lacks",
	"clocks": "clock", "crash": "kill", "leader": "master",
}

// match reports whether words have the form of template, in which a placeholder stands for one or more words.
func match(template, words []string) ([]binding, bool) {
	if len(template) == 0 || len(words) == 0 {
		return nil, len(template) == len(words)
	}
	first := template[0]
	if !placeholderWord.MatchString(first) {
		if first != words[0] && first != inflections[words[0]] && inflections[first] != words[0] {
			return nil, false
		}
		return match(template[1:], words[1:])
	}
	for n := 1; n <= len(words); n++ {
		if rest, ok := match(template[1:], words[n:]); ok {
			return append([]binding{{first, strings.Join(words[:n], " ")}}, rest...), true
		}
	}
	return nil, false
}

// argument parses the text of one placeholder into args.
func (p *parser) argument(args *arguments, b binding) (err error) {
	switch b.placeholder {
	case "NODES":
		var s selector
		s, err = p.selector(b.text)
		args.selectors = append(args.selectors, s)
	case "TIME":
		args.time, err = parseTime(b.text)
	case "COUNT":
		args.count, err = strconv.Atoi(b.text)
		if err != nil || args.count < 1 || args.count > maxCount {
			return fmt.Errorf("invalid count %q: expected a number from 1 to %d", b.text, maxCount)
		}
	case "PERCENT":
		args.ppm, err = parsePercent(b.text)
	case "MESSAGE":
		kind := slices.Index(oracle.MessageNames[:], b.text)
		if kind < 0 {
			return fmt.Errorf("unknown message %q: did you mean %q?", b.text, Closest(b.text, Messages()))
		}
		args.message = core.MessageKind(kind)
	case "NAME":
		if !validName.MatchString(b.text) || nodeName.MatchString(b.text) {
			return fmt.Errorf(`invalid name %q: expected one word that is not a node, such as "old"`, b.text)
		}
		args.name = b.text
	case "KEY":
		args.key, err = parseWord("key", b.text)
	case "VALUE":
		args.value, err = parseWord("value", b.text)
	default:
		panic("sim: unknown placeholder " + b.placeholder)
	}
	return err
}

func parseWord(kind, text string) (string, error) {
	if !validWord.MatchString(text) {
		return "", fmt.Errorf("invalid %s %q: expected one word of at most 24 letters and digits", kind, text)
	}
	return text, nil
}

// Messages returns the values of the placeholder MESSAGE.
func Messages() []string { return strings.Fields(strings.Join(oracle.MessageNames[:], " ")) }

// parseTime parses a duration. A space may precede the unit.
func parseTime(text string) (time.Duration, error) {
	d, err := time.ParseDuration(strings.NewReplacer(" s", "s", " m", "m").Replace(text))
	if err != nil || d < 0 || d > maxTime {
		return 0, fmt.Errorf("invalid time %q: expected a value such as 1.5s or 200ms, up to 1h", text)
	}
	return d, nil
}

// parsePercent parses the error of a clock's rate, and returns it in parts per million.
func parsePercent(text string) (int, error) {
	number, hasSign := strings.CutSuffix(text, "%")
	percent, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	ppm := math.Round(percent * ppmPerPercent)
	inRange := ppm >= 1 && ppm <= config.MaxClockError
	if !hasSign || err != nil || !inRange {
		return 0, fmt.Errorf("invalid percentage %q: expected a value such as 1.5%%, up to %d%%",
			text, config.MaxClockError/ppmPerPercent)
	}
	return int(ppm), nil
}

// Closest returns the candidate that is most similar to text, by the share of letter pairs that both have
// in common. It ignores the placeholders of the candidates.
func Closest(text string, candidates []string) string {
	given := letterPairs(strings.ToLower(text))
	best, bestScore := "", -1
	for _, candidate := range candidates {
		pairs := letterPairs(candidate)
		common := 0
		for _, pair := range pairs {
			if slices.Contains(given, pair) {
				common++
			}
		}
		// A candidate's unmatched pairs weigh more than those of the text, which include its arguments.
		if score := 1000 * common / (4*len(pairs) + len(given) + 1); score > bestScore {
			best = candidate
			bestScore = score
		}
	}
	return best
}

// letterPairs returns the distinct pairs of adjacent characters in the literal words of text.
func letterPairs(text string) (pairs []string) {
	for _, word := range strings.Fields(text) {
		if placeholderWord.MatchString(word) || word[0] == '{' {
			continue
		}
		word = " " + strings.ToLower(word) + " "
		for k := range len(word) - 1 {
			pairs = append(pairs, word[k:k+2])
		}
	}
	slices.Sort(pairs)
	return slices.Compact(pairs)
}
