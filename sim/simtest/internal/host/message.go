package host

import (
	"io"
	"reflect"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
)

// testIndent is the indentation that package testing adds to each line, and once more to the lines that
// continue a message.
const testIndent = "    "

// captureFailure stores the first message of t.Error, t.Fatal or their variants in cause, unless cause is
// already set. The output of the test does not change.
//
// Package testing has no API for reading a test's messages. This function therefore replaces the unexported
// writer of t by the writer of a placeholder test, which prints to a messageTap. If another version of Go
// has other fields, the function does nothing, and reports refer to the output of go test.
func captureFailure(t *testing.T, cause *atomic.Pointer[string]) {
	defer func() { _ = recover() }() // package reflect panics on other fields, before t has been changed
	placeholder := reflect.ValueOf(new(testing.T))
	printer := field(placeholder, "chatty")
	printer.Set(reflect.New(printer.Type().Elem()))
	field(printer, "w").Set(reflect.ValueOf(&messageTap{out: t.Output(), cause: cause}))

	writer := field(reflect.ValueOf(t), "o")
	replacement := reflect.New(writer.Type().Elem())
	field(replacement, "c").Set(field(placeholder, "common").Addr())
	writer.Set(replacement)
}

// field returns an unexported field of the struct that pointer refers to, in a form that can be set.
func field(pointer reflect.Value, name string) reflect.Value {
	f := pointer.Elem().FieldByName(name)
	return reflect.NewAt(f.Type(), f.Addr().UnsafePointer()).Elem()
}

// messageTap forwards the output of a test. Package testing calls Write for one line at a time, on the
// goroutine that logs the line, and holds a mutex for the whole message.
type messageTap struct {
	out       io.Writer
	cause     *atomic.Pointer[string]
	capturing bool // the previous line belongs to cause
}

// Write implements io.Writer.
func (m *messageTap) Write(p []byte) (int, error) {
	line := strings.TrimPrefix(string(p), testIndent)
	text, continued := strings.CutPrefix(strings.TrimSuffix(line, "\n"), testIndent)
	if m.capturing && continued {
		text = *m.cause.Load() + "\n" + text
		m.cause.Store(&text)
	} else {
		m.capturing = reportsFailure(Callers()) && m.cause.CompareAndSwap(nil, &text)
	}
	_, err := io.WriteString(m.out, line)
	return len(p), err
}

func reportsFailure(stack []uintptr) bool {
	frames := runtime.CallersFrames(stack)
	for more := true; more; {
		var call runtime.Frame
		call, more = frames.Next()
		switch strings.TrimPrefix(call.Function, "testing.(*common).") {
		case "Error", "Errorf", "Fatal", "Fatalf":
			return true
		}
	}
	return false
}
