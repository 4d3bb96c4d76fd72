package selection

import (
	"slices"

	"parley/internal/diagnostics/selfcheck"
	"parley/internal/job"
)

// A key such as model.l1 suits only some families. This file finds out whether that has cost the user a better model.

// A shortfall counts from clearErrors standard errors.
const clearErrors = 2

// ruledOut tries the families that the user's training settings have excluded, without these settings. It returns the
// first that is far better than the chosen entry, or nil.
func (s *search) ruledOut(chosen *entry) *job.RuledOut {
	if s.OnlyText || chosen.Family == job.TreeFamily {
		return nil
	}
	var rivals []job.Variant
	if !s.rulesOutTrees() {
		rivals = append(rivals, s.firstTrees(chosen.Loss, chosen.Codes))
	}
	if !s.IsWide() {
		rivals = append(rivals, job.Variant{Family: job.AdditiveFamily, Loss: chosen.Loss, Codes: chosen.Codes,
			Words: chosen.Words})
	}
	s.expected = nil
	for _, v := range slices.DeleteFunc(rivals, s.accepts) {
		v.Unrestricted = true
		if rival := s.try(v); rival != nil {
			if share, short := s.fallsShort(chosen, rival); short {
				return &job.RuledOut{Family: v.Family, Share: share}
			}
		}
	}
	return nil
}

// fallsShort returns the share of a rival's gain over a constant that the chosen entry has, and whether that is clearly
// too little. While that is in doubt, both are validated on further folds.
func (s *search) fallsShort(chosen, rival *entry) (share float64, short bool) {
	for {
		d, null := s.compare(chosen, rival), s.compare(s.constantRival(rival), rival)
		// The credits of a contest are guesses, which may spare the user a warning, but must not cause one.
		lead := float64(min(d.gain, s.contest(chosen, rival).gain) * d.loss)
		doubt, gain := float64(clearErrors*d.standardError*d.loss), float64(null.gain*null.loss)
		allowed := float64((1 - selfcheck.EnoughGain) * gain)
		if gain > 0 && lead > max(allowed, doubt) {
			return max(0, 1-lead/gain), true
		}
		hopeless := lead+doubt/2 < max(allowed, 0)
		if hopeless || d.folds == Folds || s.ByTime || s.isLarge() || s.IsWide() {
			return 0, false
		}
		s.trainAhead(d.folds+1, chosen, rival)
		if s.extend(chosen, d.folds+1) != "" || s.extend(rival, d.folds+1) != "" {
			return 0, false
		}
	}
}
