package transfercmd

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/cmd/internal/dump"
	"github.com/openvstorage/arakoon-go/cmd/internal/ocaml"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Every string that this program or the OCaml Arakoon prints is parsed back unchanged.
func TestQuoted_ReadsGoAndOCamlEscapes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.OneOf(rapid.SliceOf(rapid.Byte()), rapid.Map(rapid.String(), func(s string) []byte { return []byte(s) })).Draw(t, "bytes")
		for _, s := range []string{strconv.Quote(string(want)), command.Quote(string(want)), (&term.App{}).Show(want)} {
			var got []string
			r := &dump.Reader{Visit: func(e dump.Entry) error {
				got = append(got, e.Key, string(e.Value))
				return nil
			}}
			require.NoError(t, r.Read("f", strings.NewReader(s+"\t"+s+"\n")), s)
			require.Equal(t, []string{string(want), string(want)}, got, s)
		}
	})
}

func TestQuoted_RefusesMalformedWords(t *testing.T) {
	for _, s := range []string{`"`, `"a`, `"a"b"`, `"\"`, `"\q"`, `"\256"`, `"\12"`, `"\x1"`} {
		_, ok := ocaml.Unquote(s)
		require.False(t, ok, s)
	}
}
