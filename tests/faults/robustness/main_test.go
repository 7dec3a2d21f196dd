package main

import "testing"

func TestRunPassesOnlyWithAJudgedRound(t *testing.T) {
	for _, c := range []struct {
		sum                  tally
		needsAttempt, passes bool
	}{
		{tally{}, true, false},
		{tally{notJudged: 1}, true, false},
		{tally{notJudged: attempts}, false, false},
		{tally{ok: 1, notJudged: 1}, false, true},
		{tally{ok: 5, faults: 1}, false, false},
	} {
		if c.sum.needsAttempt() != c.needsAttempt || c.sum.passes() != c.passes {
			t.Errorf("%+v: needs an attempt: %v, passes: %v", c.sum, c.sum.needsAttempt(), c.sum.passes())
		}
	}
}
