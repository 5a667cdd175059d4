package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALinkToAScenarioOpensItInTheSimulator(t *testing.T) {
	p := project{files: files(map[string]string{scenarioDir + "/start.scenario": ""})}
	page, err := p.adapt("docs/internals/design.md", asMdBook(`<a href="../../`+scenarioDir+`/start.scenario">a</a>`))
	require.NoError(t, err)
	require.Contains(t, string(page), `<a href="../simulator/index.html#run=start">`)
}
