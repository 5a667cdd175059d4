package term

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

func TestNextStep_DoesNotRepeatTheAdviceOfTheNodeAboutItsSizeLimit(t *testing.T) {
	err := fmt.Errorf("%w: %v", client.ErrLimit, advice.Explain(replica.ErrSizeLimit))
	require.ErrorContains(t, err, advice.ReduceData)
	require.Empty(t, NextStep(err))
}
