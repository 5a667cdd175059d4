package members

import (
	"testing"

	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

func TestMain(m *testing.M) {
	SurveyTimeout = nettest.Timeout
	GraceAfterMaster = nettest.Timeout
	m.Run()
}
