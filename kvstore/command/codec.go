package command

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// encodingVersion is the first byte of every encoded update. Numbers are little-endian. The
// encoding is canonical: for any input that Decode accepts, Append reproduces the same bytes.
//
//	encoding := version u8 (1), [33 u8 (UpdateAs), name, [47 u8, certificate,] [48 u8, password,]] update or change
//	change   := kind u8, then
//	 34 AddUser       name               37 RevokeRole    name, grant
//	 35 RemoveUser    name               38 SetToken      name, hash
//	 36 GrantRole     name, grant        39 EnableFeature name
//	 40 MVCCUpdate    ballot, request    41 RevokeLeases  name
//	 42 RecordLoad    ID u64, done u64, entries u64, name, finished u8
//	 43 SetPassword   name, hash         44 AddFirstUser  name, hash
//	 45 SetCertificates name, fingerprints
//	 46 Authenticated   hash, certificate, fingerprints (of the authorities), [time,] change
//	 49 AuthCall        op u8, access u8, no password u8, name, name, key, key, hash (bcrypt), hash
//	update   := kind u8, then
//	  1 Set           key, value         14 DeletePrefix  prefix
//	  2 Delete        key                15 AssertExists  key
//	  3 TestAndSet    key, expected?,    16 Replace       key, wanted?
//	                  wanted?            17 AssertRange   prefix, count u32, keys
//	  5 Sequence      count u32, updates 32 Confirm       key, value
//	  6 Nop
//	  7 UserFunction  name, argument?
//	  8 Assert        key, value?
//	key, value, prefix, name, hash, fingerprints, ballot, request := length u32, bytes
//	certificate := fingerprints (of the key), fingerprints (of the issuers), [time]
//	time := 50 u8, seconds u64 (not 0)
//	password := fingerprints (exactly one)
//	grant := role u8, prefix
//	x? := 0 u8 | 1 u8, length u32, bytes
//
// Updates that exist in the OCaml Arakoon use its tag as their kind.
const encodingVersion = 1

const (
	kindSet           = 1
	kindDelete        = 2
	kindTestAndSet    = 3
	kindSequence      = 5
	kindNop           = 6
	kindUserFunction  = 7
	kindAssert        = 8
	kindDeletePrefix  = 14
	kindAssertExists  = 15
	kindReplace       = 16
	kindAssertRange   = 17
	kindConfirm       = 32
	kindUpdateAs      = 33
	kindAddUser       = 34
	kindRemoveUser    = 35
	kindGrantRole     = 36
	kindRevokeRole    = 37
	kindSetToken      = 38
	kindEnableFeature = 39
	kindMVCCUpdate    = 40
	kindRevokeLeases  = 41
	kindRecordLoad    = 42
	kindSetPassword   = 43
	kindAddFirstUser  = 44

	kindSetCertificates = 45
	kindAuthenticated   = 46
	kindCertificate     = 47
	kindPassword        = 48
	kindAuthCall        = 49
	kindTime            = 50 // not a multiple of FingerprintBytes, so no list of fingerprints begins with it
)

// loggedSteps is the maximum number of sequence steps that Decode accepts in one update. It exceeds
// MaxSteps, which is checked only on admission and can therefore change without a new cluster version.
const loggedSteps = 1 << 20

// ErrMalformed is wrapped by every error that Decode returns.
var ErrMalformed = errors.New("command: malformed update")

// Encode returns the encoding of u.
func Encode(u Update) []byte {
	size := 2 + Size(u)
	if as, ok := u.(UpdateAs); ok {
		size += 1 + 4 + len(as.User) + 1 + 2*4 + len(as.Certificate.Key) + len(as.Certificate.Issuers) + timeBytes +
			len(as.Password)
	}
	return Append(make([]byte, 0, size), u)
}

// Append appends the encoding of u to dst.
func Append(dst []byte, u Update) []byte {
	return appendUpdate(append(dst, encodingVersion), u)
}

func appendUpdate(dst []byte, u Update) []byte {
	switch u := u.(type) {
	case Set:
		return appendBytes(appendString(append(dst, kindSet), u.Key), u.Value)
	case Delete:
		return appendString(append(dst, kindDelete), u.Key)
	case DeletePrefix:
		return appendString(append(dst, kindDeletePrefix), u.Prefix)
	case Confirm:
		return appendBytes(appendString(append(dst, kindConfirm), u.Key), u.Value)
	case TestAndSet:
		dst = appendString(append(dst, kindTestAndSet), u.Key)
		return appendOption(appendOption(dst, u.Expected), u.Wanted)
	case Replace:
		return appendOption(appendString(append(dst, kindReplace), u.Key), u.Wanted)
	case Assert:
		return appendOption(appendString(append(dst, kindAssert), u.Key), u.Value)
	case AssertExists:
		return appendString(append(dst, kindAssertExists), u.Key)
	case AssertRange:
		dst = appendCount(appendString(append(dst, kindAssertRange), u.Prefix), len(u.Keys))
		for _, k := range u.Keys {
			dst = appendString(dst, k)
		}
		return dst
	case Sequence:
		dst = appendCount(append(dst, kindSequence), len(u.Updates))
		for _, step := range u.Updates {
			dst = appendUpdate(dst, step)
		}
		return dst
	case UserFunction:
		return appendOption(appendString(append(dst, kindUserFunction), u.Name), u.Arg)
	case Nop:
		return append(dst, kindNop)
	case UpdateAs:
		dst = appendString(append(dst, kindUpdateAs), u.User)
		if u.Certificate.Key != "" {
			dst = appendCertificate(append(dst, kindCertificate), u.Certificate)
		}
		if u.Password != "" {
			dst = appendString(append(dst, kindPassword), string(u.Password))
		}
		return appendUpdate(dst, u.Update)
	case UserChange:
		return appendUserChange(dst, u)
	case RecordLoad:
		return appendRecordLoad(dst, u)
	case FeatureUpdate:
		return appendFeatureUpdate(dst, u)
	default:
		panic(fmt.Sprintf("command: unknown update %T", u))
	}
}

func appendCount(dst []byte, n int) []byte {
	return binary.LittleEndian.AppendUint32(dst, uint32(n))
}

func flagByte(set bool) byte {
	if set {
		return 1
	}
	return 0
}

func appendString(dst []byte, s string) []byte { return append(appendCount(dst, len(s)), s...) }

func appendBytes(dst, b []byte) []byte { return append(appendCount(dst, len(b)), b...) }

func appendOption(dst []byte, o Option) []byte {
	if !o.Some {
		return append(dst, 0)
	}
	return appendBytes(append(dst, 1), o.Bytes)
}

// Decode decodes an update that was encoded by Append or Encode. Keys are copied, but values alias
// b and must be copied if they are to outlive it. If b is not a valid encoding, the error wraps
// ErrMalformed.
func Decode(b []byte) (Update, error) {
	limit := MaxUpdateBytes
	if len(b) > 1 && b[1] == kindUpdateAs {
		limit += maxCallerBytes + maxCertificateBytes
	}
	if len(b) > limit {
		return nil, fmt.Errorf("%w: %d bytes exceed the limit of %d", ErrMalformed, len(b), limit)
	}
	d := decoder{b: b, steps: loggedSteps}
	if v := d.u8(); v != encodingVersion {
		d.fail("version %d, want %d", v, encodingVersion)
	}
	u := d.outermost()
	if len(d.b) != 0 {
		d.fail("%d trailing bytes after the update", len(d.b))
	}
	if d.err != nil {
		return nil, d.err
	}
	return u, nil
}

// DecodeUnlessNative returns the update in b without its caller. It returns nil at once for an update of the
// native key space, which may take long to decode, and also if b is malformed.
func DecodeUnlessNative(b []byte) Update {
	d := decoder{b: b}
	if d.skip(encodingVersion) && d.skip(kindUpdateAs) {
		d.bytes()
		d.optionalCertificate()
		d.optionalPassword()
	}
	if d.u8() < kindUpdateAs {
		return nil
	}
	u, _ := Decode(b)
	_, bare := Caller(u)
	return bare
}

// decoder reads fields from an encoded update. The first invalid field sets err, and all later
// reads return zero values.
type decoder struct {
	b     []byte
	steps int // number of sequence steps that may still be decoded
	err   error
}

func (d *decoder) fail(format string, args ...any) {
	if d.err == nil {
		d.err = fmt.Errorf("%w: "+format, append([]any{ErrMalformed}, args...)...)
	}
	d.b = nil
}

func (d *decoder) u8() byte {
	if len(d.b) == 0 {
		d.fail("unexpected end of input")
		return 0
	}
	v := d.b[0]
	d.b = d.b[1:]
	return v
}

// skip consumes the next byte if it equals v, and reports whether it did.
func (d *decoder) skip(v byte) bool {
	if len(d.b) == 0 || d.b[0] != v {
		return false
	}
	d.b = d.b[1:]
	return true
}

func (d *decoder) flag() bool {
	v := d.u8()
	if v > 1 {
		d.fail("invalid flag byte %d", v)
	}
	return v == 1
}

func (d *decoder) u32() uint32 {
	if len(d.b) < 4 {
		d.fail("unexpected end of input")
		return 0
	}
	v := binary.LittleEndian.Uint32(d.b)
	d.b = d.b[4:]
	return v
}

func (d *decoder) bytes() []byte {
	n := d.u32()
	if uint64(n) > uint64(len(d.b)) {
		d.fail("field length %d exceeds the remaining %d bytes", n, len(d.b))
		return nil
	}
	v := d.b[:n:n]
	d.b = d.b[n:]
	return v
}

func (d *decoder) string() string { return string(d.bytes()) }

func (d *decoder) option() Option {
	switch v := d.u8(); v {
	case 0:
		return None
	case 1:
		return Some(d.bytes())
	default:
		d.fail("invalid option byte %d", v)
		return None
	}
}

// count reads the length of a list whose elements take at least size bytes each. To prevent a huge
// allocation on malformed input, it rejects a length that exceeds the step limit or cannot fit in
// the remaining input.
func (d *decoder) count(size int) int {
	n := int(d.u32())
	if n > d.steps || n > len(d.b)/size {
		d.fail("list too long: %d elements in %d bytes", n, len(d.b))
		return 0
	}
	d.steps -= n
	return n
}

func (d *decoder) outermost() Update {
	if d.skip(kindUpdateAs) {
		return UpdateAs{User: d.string(), Certificate: d.optionalCertificate(), Password: d.optionalPassword(),
			Update: d.userChangeOrUpdate()}
	}
	return d.userChangeOrUpdate()
}

func (d *decoder) update(depth int) Update {
	switch kind := d.u8(); kind {
	case kindSet:
		return Set{Key: d.string(), Value: d.bytes()}
	case kindDelete:
		return Delete{Key: d.string()}
	case kindDeletePrefix:
		return DeletePrefix{Prefix: d.string()}
	case kindConfirm:
		return Confirm{Key: d.string(), Value: d.bytes()}
	case kindTestAndSet:
		return TestAndSet{Key: d.string(), Expected: d.option(), Wanted: d.option()}
	case kindReplace:
		return Replace{Key: d.string(), Wanted: d.option()}
	case kindAssert:
		return Assert{Key: d.string(), Value: d.option()}
	case kindAssertExists:
		return AssertExists{Key: d.string()}
	case kindAssertRange:
		return d.assertRange()
	case kindSequence:
		return d.sequence(depth)
	case kindUserFunction:
		return UserFunction{Name: d.string(), Arg: d.option()}
	case kindNop:
		return Nop{}
	default:
		d.fail("unknown kind %d", kind)
		return Nop{}
	}
}

func (d *decoder) assertRange() Update {
	a := AssertRange{Prefix: d.string()}
	n := d.count(4)
	a.Keys = make([]string, 0, n)
	for range n {
		a.Keys = append(a.Keys, d.string())
	}
	return a
}

func (d *decoder) sequence(depth int) Update {
	if depth == 0 {
		d.fail("sequences nested deeper than %d", MaxDepth)
		return Nop{}
	}
	n := d.count(1)
	s := Sequence{Updates: make([]Update, 0, n)}
	for i := 0; i < n && d.err == nil; i++ {
		s.Updates = append(s.Updates, d.update(depth-1))
	}
	return s
}
