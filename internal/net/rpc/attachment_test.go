package rpc

import (
	"bytes"
	"cmp"
	"testing"

	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

func TestAttachment(t *testing.T) {
	want := bytes.Repeat([]byte("abc"), pieceBytes)
	var a Attachment
	for _, sent := range []int{3, 3, 2} {
		m := &parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Fitted{Fitted: &parleyv1.Fitted{
			Unit: &parleyv1.Unit{Set: plan.SetCategories}, Fit: want}}}
		var err error
		for _, p := range Detach(m)[:sent] {
			err = cmp.Or(err, a.Add(p))
		}
		err = cmp.Or(err, a.Restore(m))
		if whole := sent == 3; (err == nil) != whole || bytes.Equal(m.GetFitted().GetFit(), want) != whole {
			t.Errorf("%d pieces of 3 give %d bytes (%v)", sent, len(m.GetFitted().GetFit()), err)
		}
	}
}
