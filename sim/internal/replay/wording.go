package replay

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// A wording formats decisions as sentences and parses them back. It needs the run's options,
// because they determine what the value of a decision means.
type wording struct {
	opts   config.Options
	tables map[tableKey][]string // cache, filled on first use
}

// A tableKey identifies a cached table of choice names. Apart from the run's options, a table
// depends only on the sentence template and on the A and B fields of the decision's identity.
type tableKey struct {
	phrase int
	a, b   uint8
}

func newWording(o config.Options) *wording {
	o.Trim()
	return &wording{opts: o, tables: map[tableKey][]string{}}
}

// A templateWord is one word of a phrase. It is either literal text, or a placeholder with the punctuation
// around it.
type templateWord struct {
	prefix      string // the whole word if there is no placeholder
	placeholder string
	suffix      string
}

// valuePlaceholder stands for the chosen value.
const valuePlaceholder = "{C}"

// phraseWords holds the text of each phrase, split into words.
var phraseWords = func() [][]templateWord {
	all := make([][]templateWord, len(phrases))
	for k, p := range phrases {
		for word := range strings.FieldsSeq(p.text) {
			w := templateWord{prefix: word}
			if begin := strings.Index(word, "{"); begin >= 0 {
				end := strings.Index(word, "}") + 1
				w = templateWord{prefix: word[:begin], placeholder: word[begin:end], suffix: word[end:]}
			}
			all[k] = append(all[k], w)
		}
	}
	return all
}()

// format returns d as a sentence, using the first phrase that parses back to the same decision. If
// there is none, it returns d.String().
func (g *wording) format(d choice.Decision) string {
	for k := range phrases {
		if phrases[k].kind != d.Kind {
			continue
		}
		line := g.fill(k, d)
		if got, ok := g.match(k, strings.Fields(line)); ok && got.Identity == d.Identity && got.Choice == d.Choice {
			return line
		}
	}
	return d.String()
}

// fill formats d using the sentence template with index k. Fields of d that the template does not
// mention are dropped, so the caller must verify that the result parses back to d.
func (g *wording) fill(k int, d choice.Decision) string {
	out := make([]string, len(phraseWords[k]))
	for i, word := range phraseWords[k] {
		var text string
		if word.placeholder == valuePlaceholder {
			text = choiceName(g.table(k, d.Identity), d.Choice)
		} else if word.placeholder != "" {
			text = identityFields[word.placeholder].print(d.Identity)
		}
		out[i] = word.prefix + text + word.suffix
	}
	return strings.Join(out, " ")
}

// parse converts a line of a schedule to a decision. It accepts both phrases and the format of
// Decision.String.
func (g *wording) parse(line string) (choice.Decision, error) {
	words := strings.Fields(line)
	for k := range phrases {
		if d, ok := g.match(k, words); ok {
			return d, nil
		}
	}
	d, err := choice.ParseDecision(line)
	if err == nil {
		return d, nil
	}
	for k := range phrases {
		if shape, value, ok := matchIdentity(k, words); ok {
			return d, fmt.Errorf("sim: invalid value in %q: %s", line, whyInvalid(g.table(k, shape.Identity), value))
		}
	}
	return d, errNoDecision
}

var errNoDecision = errors.New("sim: the line does not have the form of any decision")

// maxListedValues is the number of values above which an error message abbreviates their list.
const maxListedValues = 70

// whyInvalid returns the reason why word does not select a choice other than the default from list.
func whyInvalid(list []string, word string) string {
	if c, ok := readChoice(list, word); ok && c == 0 {
		return word + " is the default, so remove the line"
	}
	if len(list) < 2 {
		return "expected a positive number"
	}
	values := slices.Compact(slices.Clone(list[1:]))
	if len(values) > maxListedValues {
		values = []string{values[0], values[1], values[2], "…", values[len(values)-1]}
	}
	return "expected one of " + `"` + strings.Join(values, `", "`) + `"`
}

// match parses words using the sentence template with index k, and reports whether they match.
func (g *wording) match(k int, words []string) (choice.Decision, bool) {
	d, value, ok := matchIdentity(k, words)
	if !ok || value == "" {
		return d, ok
	}
	d.Choice, ok = readChoice(g.table(k, d.Identity), value)
	return d, ok && d.Choice > 0
}

// matchIdentity is like match, but returns the text for {C} without parsing it, or "" if the template has none.
func matchIdentity(k int, words []string) (d choice.Decision, value string, ok bool) {
	p := &phrases[k]
	pattern := phraseWords[k]
	d = choice.Decision{Identity: p.fixed, Choice: 1}
	d.Kind = p.kind
	extra := len(words) - len(pattern) // the number of words by which the value is longer than one
	if extra < 0 {
		return d, "", false
	}
	for _, word := range pattern {
		length := 1
		if word.placeholder == valuePlaceholder {
			length += extra
		}
		text, hasPrefix := strings.CutPrefix(strings.Join(words[:length], " "), word.prefix)
		text, hasSuffix := strings.CutSuffix(text, word.suffix)
		words = words[length:]
		switch word.placeholder {
		case "":
			ok = text == ""
		case valuePlaceholder:
			value = text
			ok = text != ""
		default:
			ok = identityFields[word.placeholder].parse(text, &d.Identity)
		}
		if !ok || !hasPrefix || !hasSuffix {
			return d, "", false
		}
	}
	return d, value, len(words) == 0
}

func (g *wording) table(k int, id choice.Identity) []string {
	if phrases[k].choice == nil {
		return nil
	}
	key := tableKey{k, id.A, id.B}
	list, ok := g.tables[key]
	if !ok {
		list = phrases[k].choice(&g.opts, id)
		g.tables[key] = list
	}
	return list
}

const (
	variantPrefix = " (variant "
	unnamedPrefix = "choice "
)

// choiceName returns the name of choice c in list, or its number if list is nil. Choices that share a name
// are written as "Get", "Get (variant 2)" and so on. A choice beyond the end of list is written as "choice 64".
func choiceName(list []string, c uint32) string {
	if list == nil {
		return strconv.FormatUint(uint64(c), 10)
	}
	if uint64(c) >= uint64(len(list)) {
		return fmt.Sprint(unnamedPrefix, c)
	}
	if variant := slices.Index(choicesNamed(list, list[c]), c) + 1; variant > 1 {
		return fmt.Sprintf("%s%s%d)", list[c], variantPrefix, variant)
	}
	return list[c]
}

// readChoice is the inverse of choiceName. It accepts a duration in any unit.
func readChoice(list []string, text string) (c uint32, ok bool) {
	if digits, unnamed := strings.CutPrefix(text, unnamedPrefix); unnamed || list == nil {
		ok = number(digits, &c)
		return c, ok
	}
	variant := uint32(1)
	text, rest, hasVariant := strings.Cut(text, variantPrefix)
	if hasVariant {
		digits, closed := strings.CutSuffix(rest, ")")
		if !closed || !number(digits, &variant) || variant == 0 {
			return 0, false
		}
	}
	if d, err := time.ParseDuration(text); err == nil {
		text = timeWord(d)
	}
	if choices := choicesNamed(list, text); uint64(variant) <= uint64(len(choices)) {
		return choices[variant-1], true
	}
	return 0, !hasVariant && len(list) > 0 && list[0] == text
}

// choicesNamed returns the choices that have the given name. It omits the default, which a schedule cannot list.
func choicesNamed(list []string, text string) (choices []uint32) {
	for c := 1; c < len(list); c++ {
		if list[c] == text {
			choices = append(choices, uint32(c))
		}
	}
	return choices
}

// An identityField formats and parses the placeholder for one field of a decision's identity.
type identityField struct {
	print func(choice.Identity) string
	parse func(string, *choice.Identity) bool
}

var identityFields = map[string]identityField{ // never iterated, so map order cannot affect a run
	"{A}": {func(id choice.Identity) string { return fmt.Sprintf("n%d", id.A) },
		func(s string, id *choice.Identity) bool { return small(s, "n", &id.A) }},
	"{B}": {func(id choice.Identity) string { return fmt.Sprintf("n%d", id.B) },
		func(s string, id *choice.Identity) bool { return small(s, "n", &id.B) }},
	"{client}": {func(id choice.Identity) string { return fmt.Sprintf("c%d", id.A) },
		func(s string, id *choice.Identity) bool { return small(s, "c", &id.A) }},
	"{N}": {func(id choice.Identity) string { return ordinal(id.N) }, func(s string, id *choice.Identity) bool { return readOrdinal(s, &id.N) }},
	"{M}": {func(id choice.Identity) string { return ordinal(id.M) }, func(s string, id *choice.Identity) bool { return readOrdinal(s, &id.M) }},
	"{n}": {func(id choice.Identity) string { return strconv.FormatUint(uint64(id.N), 10) },
		func(s string, id *choice.Identity) bool { return number(s, &id.N) }},
	"{msg}": {func(id choice.Identity) string { return named(oracle.MessageNames[:], int(id.Msg)) },
		func(s string, id *choice.Identity) bool { return name(oracle.MessageNames[:], s, &id.Msg) }},
	"{response}": {func(id choice.Identity) string { return named(oracle.MessageNames[:], int(id.M)) },
		func(s string, id *choice.Identity) bool { return name(oracle.MessageNames[:], s, &id.M) }},
	"{job}": {func(id choice.Identity) string { return named(jobWords, int(id.B)) },
		func(s string, id *choice.Identity) bool { return name(jobWords, s, &id.B) }},
	"{fault}": {func(id choice.Identity) string { return named(faultNames, int(id.A)) },
		func(s string, id *choice.Identity) bool { return name(faultNames, s, &id.A) }},
	"{class}": {func(id choice.Identity) string { return named(faultNames, int(id.M)) },
		func(s string, id *choice.Identity) bool { return name(faultNames, s, &id.M) }},
}

var faultNames = func() (all []string) {
	for _, f := range config.Faults() {
		all = append(all, f.String())
	}
	return all
}()

// jobWords names the kinds of jobs. The last entry stands for the disk reads of a starting process.
var jobWords = []string{
	replica.JobSync:        "log-sync",
	replica.JobApply:       "apply",
	replica.JobRead:        "log-read",
	replica.JobCheckpoint:  "checkpoint",
	replica.JobMaintenance: "log-maintenance",
	replica.JobExport:      "snapshot-export",
	replica.JobImport:      "snapshot-import",
	replica.JobScrub:       "disk-scrub",
	replica.JobArchive:     "log-archiving",
	replica.JobBackup:      "backup",
	replica.JobKinds:       "startup",
}

func named(list []string, i int) string {
	if i < len(list) && list[i] != "" {
		return list[i]
	}
	return "?"
}

func name[T ~uint8 | ~uint32](list []string, s string, to *T) bool {
	for i, n := range list {
		if n == s && s != "" {
			*to = T(i)
			return true
		}
	}
	return false
}

func small(s, prefix string, to *uint8) bool {
	rest, ok := strings.CutPrefix(s, prefix)
	v, err := strconv.ParseUint(rest, 10, 8)
	*to = uint8(v)
	return ok && err == nil && strconv.FormatUint(v, 10) == rest
}

func number(s string, to *uint32) bool {
	v, err := strconv.ParseUint(s, 10, 32)
	*to = uint32(v)
	return err == nil
}

// ordinal formats n as an English ordinal, such as 1st, 2nd, 3rd or 11th.
func ordinal(n uint32) string {
	ending := "th"
	if n%100/10 != 1 {
		switch n % 10 {
		case 1:
			ending = "st"
		case 2:
			ending = "nd"
		case 3:
			ending = "rd"
		}
	}
	return strconv.FormatUint(uint64(n), 10) + ending
}

func readOrdinal(s string, to *uint32) bool {
	digits := strings.TrimRight(s, "stndrh")
	return number(digits, to) && ordinal(*to) == s
}

// Phrases returns the sentence templates of all decisions. [Placeholders] explains them.
func Phrases() []string {
	var all []string
	for _, p := range phrases {
		all = append(all, p.text)
	}
	return all
}
