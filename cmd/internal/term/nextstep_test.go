package term

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

func TestNextStep_DoesNotRepeatTheAdviceOfTheNodeAboutItsSizeLimit(t *testing.T) {
	err := &client.Error{Err: client.ErrLimit, Code: command.CodeBadInput, Message: advice.Explain(replica.ErrSizeLimit).Error()}
	require.ErrorContains(t, err, advice.ReduceData.String())
	require.Empty(t, NextStep(err))
}
