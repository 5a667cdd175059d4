package simtest

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
)

// callText formats an update or a query as a function call, for example TestAndSet("k", none, "v").
func callText(asked any) string {
	v := reflect.ValueOf(asked)
	var args []string
	for _, field := range v.Fields() {
		args = append(args, argument(field.Interface()))
	}
	return v.Type().Name() + "(" + strings.Join(args, ", ") + ")"
}

func argument(a any) string {
	switch a := a.(type) {
	case string, []byte, []string:
		return fmt.Sprintf("%+q", a)
	case command.Option:
		if !a.Some {
			return "none"
		}
		return argument(a.Bytes)
	case command.Bound:
		if !a.Some {
			return "open"
		}
		return argument(a.Key)
	case []command.Update:
		var steps []string
		for _, u := range a {
			steps = append(steps, callText(u))
		}
		return strings.Join(steps, ", ")
	default:
		return fmt.Sprint(a)
	}
}

// describeCall formats an update or a query as a function call, truncated to fit on a line.
func describeCall(asked any) string { return shorten(callText(asked)) }

func shorten(text string) string {
	const most = 100
	if len(text) > most {
		return text[:most] + "..."
	}
	return text
}

// describeValue formats the updates in the log entry v that may call user functions.
func describeValue(v core.Value) (text string) {
	updates, _ := v.Updates() // cannot fail, because a node has already applied v
	for _, encoded := range updates {
		if u, err := command.Decode(encoded); err == nil && command.MayClose(u) {
			text += ", " + describeCall(u)
		}
	}
	if text == "" {
		return "a log entry"
	}
	return text[2:]
}

func opLine(op model.Op) string {
	return fmt.Sprintf("  %s to %s  client %d: %s\n", stamp(op.Call), stamp(op.Return), op.Client, describeOp(&op))
}

// describeOp formats an operation, followed by its result if the client received one.
func describeOp(op *model.Op) string {
	var asked, got any = op.Update, op.Result
	if op.Query != nil {
		asked = op.Query
		got = op.Response
	}
	if op.Unknown || op.Refused {
		return describeCall(asked)
	}
	return describeCall(asked) + " = " + shorten(fmt.Sprint(got))
}
