package simtest

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
)

// callText prints an update or a query as a program would write its call: TestAndSet("k", none, "v").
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

// words shows an update or a query in a part of a line.
func words(asked any) string { return shorten(callText(asked)) }

func shorten(text string) string {
	const most = 100
	if len(text) > most {
		return text[:most] + "..."
	}
	return text
}

// describeValue shows the updates of an instance that call user functions.
func describeValue(v core.Value) (text string) {
	updates, _ := v.Updates() // it was executed
	for _, encoded := range updates {
		if u, err := command.Decode(encoded); err == nil && command.MayClose(u) {
			text += ", " + words(u)
		}
	}
	if text == "" {
		return "an instance"
	}
	return text[2:]
}

func opLine(op model.Op) string {
	return fmt.Sprintf("  %s to %s  client %d: %s\n", stamp(op.Call), stamp(op.Return), op.Client, outcomeWords(&op))
}

// outcomeWords shows an operation with its answer.
func outcomeWords(op *model.Op) string {
	var asked, got any = op.Update, op.Result
	if op.Query != nil {
		asked = op.Query
		got = op.Answer
	}
	if op.Unknown || op.Refused {
		return words(asked)
	}
	return words(asked) + " = " + shorten(fmt.Sprint(got))
}
