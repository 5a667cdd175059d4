package config

import (
	"cmp"
	"reflect"
	"time"
)

// SectionKind identifies the kind of section in which an option is valid.
type SectionKind uint8

// The kinds of sections.
const (
	SectionGlobal  SectionKind = iota // [global]
	SectionNode                       // [NODE], one per node
	SectionLog                        // the section named by log_config
	SectionBatch                      // the section named by batched_transaction_config
	SectionNursery                    // [nursery]
)

// Type is the type of an option's value.
type Type uint8

// The types of values.
const (
	TypeInt Type = iota
	TypeFloat
	TypeBool
	TypeString
	TypeList
	TypeSize     // a number of bytes, such as 65536, 512 KiB, 1GiB or 2 GB
	TypeDuration // a number of seconds, or a duration such as 500ms, 30s, 5m or 1h
)

// Effect indicates whether this server honours an option.
type Effect uint8

// The effects of options.
const (
	Honoured Effect = iota
	// An option with the effect Inert is accepted for compatibility but ignored. Setting it produces a
	// Warning, unless its value matches the server's fixed behaviour.
	Inert
	// An option with the effect Tools is read only by clients or by Arakoon's management scripts.
	Tools
)

// An Option describes one configuration option.
type Option struct {
	Section SectionKind
	Key     string
	Type    Type
	// Default is the default value as it would be written in a file, "required", or "" if there is none.
	// If the option has no field or is adaptive, it may also be a description.
	Default string
	Range   Range // applies to all types of numbers
	Effect  Effect
	// Description documents the option in Markdown. For an Inert option, it describes the server's
	// actual behaviour and is also included in the warning.
	Description string
	// NoOpValue is the one value of an ignored option that produces no warning, because it matches
	// the server's fixed behaviour. It is empty if there is no such value.
	NoOpValue string
	// Extension is true for options that exist only in this implementation. The OCaml Arakoon
	// ignores them.
	Extension bool

	// field points to the place in Settings or NodeSettings that receives the value. It is nil if the option
	// is ignored, or if the loader combines it with other options, as for addresses and TLS.
	field any
	// unit converts an option of TypeInt for a field of type time.Duration.
	unit time.Duration
	// adaptive is true if the effect of the default depends on other options or on the machine. The field
	// then remains zero, so that the code that uses it can distinguish the default from any explicit value.
	adaptive bool
	// forClients is true if LoadClient also sets the field.
	forClients bool
}

// Range holds the lowest and the highest valid value of an option. The unit is the byte for a size, and
// the nanosecond for a duration.
type Range struct{ Min, Max int64 }

func between(low, high time.Duration) Range { return Range{int64(low), int64(high)} }

// RangeOf returns the range of the option with the given key, which must exist.
func RangeOf(key string) Range { return honouredOption(key).Range }

// Off is stored in a field if its option is explicitly set to zero although the default is not zero. A zero
// field would mean that the option is not set.
const Off = -1

// SetDefaults sets each zero field of c and n to the default of its option, except for adaptive options.
// A second call has no effect.
func SetDefaults(c *Settings, n *NodeSettings) {
	for _, o := range optionsOf(c, n) {
		if value := o.defaultNumber(); value != 0 && reflect.ValueOf(o.field).Elem().IsZero() {
			o.setNumber(value)
		}
	}
}

// defaultNumber returns the number that SetDefaults stores in the field, or 0 if there is none.
func (o *Option) defaultNumber() int64 {
	if o.field == nil || o.adaptive {
		return 0
	}
	n, _, _ := o.parseNumber(o.Default) // a test verifies that no default is malformed
	return n
}

// parseNumber parses an integer, a size or a duration. rest is the ignored text after an integer.
func (o *Option) parseNumber(text string) (n int64, rest string, err error) {
	if o.Type == TypeSize {
		n, err = parseSize(text)
		return n, "", err
	}
	if o.Type == TypeDuration {
		d, err := parseDuration(text)
		return int64(d), "", err
	}
	return parseInt(text)
}

// setNumber stores an integer, a size or a duration in the field.
func (o *Option) setNumber(n int64) {
	n *= int64(cmp.Or(o.unit, 1))
	if n == 0 && o.defaultNumber() != 0 {
		n = Off
	}
	o.set(n)
}

// set converts value to the type of the field, and stores it there.
func (o *Option) set(value any) {
	field := reflect.ValueOf(o.field).Elem()
	field.Set(reflect.ValueOf(value).Convert(field.Type()))
}

// honouredOption returns the row for a key of [global] or, if there is none, for a key of a node's section.
func honouredOption(key string) *Option {
	return cmp.Or(findOption(SectionGlobal, key), findOption(SectionNode, key))
}

// findOption returns the entry in Options for a key in the given kind of section, or nil if there
// is none.
func findOption(kind SectionKind, key string) *Option {
	for i := range Options {
		if o := &Options[i]; o.Section == kind && o.Key == key {
			return o
		}
	}
	return nil
}

// keysOf returns the names of the options that are valid in the given kind of section.
func keysOf(kind SectionKind) []string {
	var keys []string
	for _, o := range Options {
		if o.Section == kind {
			keys = append(keys, o.Key)
		}
	}
	return keys
}
