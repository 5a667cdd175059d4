package site

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestCheckHost_AWildcardMatchesOneLabel(t *testing.T) {
	for host, accepted := range map[string]bool{
		"a.example.org:80": true, "example.org": false, "a.b.example.org": false, "a.example.org.test": false,
	} {
		err := CheckHost(&http.Request{Host: host}, []string{"*.example.org"})
		assert.Equal(t, accepted, err == nil, host)
	}
}
