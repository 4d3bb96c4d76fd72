package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/datashard"
	"parley/internal/job"
	"parley/internal/rows/dictionary"
	"parley/node/access"
	"parley/node/exit"
	"parley/predict"
	"parley/predict/offline"
	"parley/predict/recommend"
	"parley/predict/scoring"
)

// recommendFlags are the flags of parley recommend.
type recommendFlags struct {
	scoreFlags
	users, history, newItems string
	items                    string
	exclude                  []string
	like                     []string // to refuse several
}

func recommendCommand() *cobra.Command {
	var f recommendFlags
	c := &cobra.Command{
		Use:   "recommend MODEL",
		Short: "Write the best items for each user",
		Long: `Recommend ranks all items with an als model, and writes a table with the columns user, item, rank and
score. It leaves out the items that a user has had, unless --include-seen is given, as suits groceries
or music. It is for all users of the model, or:

  --users      for these users; unknown ones get the most popular items, and are counted
  --history    for the users of these events, who may be new: their factors are computed from the events
  --new-items  likewise, but from these events together with the users' events in the training data
  --like       the items most similar to one, by cosine; the column user is empty

--items limits the candidates, and --exclude leaves some items out.

The files of --users, --items and --exclude have one id per line (.txt), or are tables with the id
column of the training data. In place of a file, they take ids that the model knows, separated by
commas. The files of --history and --new-items have the columns of the training data. - is standard
input. --format, --columns, --where and the like describe the file of the users or events.

The output is csv, or a table as parley predict writes it. With --cluster the trainers share the
work, and write the same bytes.

Exit codes: 0 success; 1 the model is corrupt, or writing or the job failed; 2 usage error, model
not found, or the rows cannot be read; 3 cluster unreachable.`,
		Example: `  parley recommend runs/shop --out top10.parquet
  parley recommend runs/shop --users newsletter.txt --items in-stock.csv --top 3
  parley recommend runs/shop --users 007,008 --include-seen
  parley recommend runs/shop --history visitors.csv
  parley recommend runs/shop --new-items today.csv --exclude sold-out.txt
  parley recommend runs/shop --like 0451524934`,
		Args:              exactArgs("MODEL"),
		ValidArgsFunction: completeArgs(directories),
		RunE: func(c *cobra.Command, args []string) error {
			if err := f.checkFlags(c); err != nil {
				return err
			}
			return f.run(c, args[0], cmp.Or(f.users, f.events()))
		},
	}
	f.register(c)
	f.task.wrap(c, nil, directoryOf)
	return c
}

// events returns the path of the events to recommend by, or "".
func (f *recommendFlags) events() string { return cmp.Or(f.history, f.newItems) }

func (f *recommendFlags) register(c *cobra.Command) {
	f.Recommend, f.prepare = new(scoring.Recommend), f.prepareInputs
	f.addShared(c)
	flags := c.Flags()
	flags.StringVar(&f.users, "users", "", "recommend to the users in this `FILE`, or to these ids")
	flags.StringVar(&f.history, "history", "", "recommend to the users of the events in this `FILE`")
	flags.StringVar(&f.newItems, "new-items", "",
		"like --history, but add the events in this `FILE` to those of the training data")
	flags.StringArrayVar(&f.like, "like", nil, "list the items that are most similar to this `ITEM`")
	flags.StringVar(&f.items, "items", "", "recommend only the items in this `FILE`, or these ids")
	flags.StringArrayVar(&f.exclude, "exclude", nil,
		"do not recommend the items in this `FILE`, or these ids; may be repeated")
	flags.IntVar(&f.Recommend.Top, "top", 10, "number of items for each user")
	flags.BoolVar(&f.Recommend.IncludeSeen, "include-seen", false, "also recommend the items that a user has had")
	flags.BoolVar(&f.JSON, "json", false, "print one JSON object per line")
	flags.Int64Var(&f.maxBadRows, "max-bad-rows", 0,
		"number of invalid rows of --history or --new-items that may be left out")
}

func (f *recommendFlags) checkFlags(c *cobra.Command) error {
	flags := c.Flags()
	for _, name := range []string{"users", "history", "new-items", "items"} {
		if flags.Changed(name) && flags.Lookup(name).Value.String() == "" {
			return exit.Usagef("--%s is empty: give a value, or omit the flag", name)
		}
	}
	hasRows := f.users != "" || f.events() != ""
	for _, name := range []string{"format", "columns", "version", "as-of", "catalog", "table", "query", "where", "order", "stage"} {
		if flags.Changed(name) && !hasRows {
			return exit.Usagef("--%s applies to the rows of --users, --history or --new-items: give one of them, "+
				"or omit the flag", name)
		}
	}
	switch {
	case len(f.like) > 1 || slices.Contains(f.like, ""):
		return exit.Usagef("--like takes one item: for several, give them as the events of a user in --history")
	case slices.Contains(f.exclude, ""):
		return exit.Usagef("--exclude is empty: give a value, or omit the flag")
	case f.users != "" && f.events() != "", f.history != "" && f.newItems != "", hasRows && f.like != nil:
		return exit.Usagef("--users, --history, --new-items and --like exclude each other: give one of them")
	case f.Recommend.IncludeSeen && f.like != nil:
		return exit.Usagef("--include-seen applies to users, and --like has none: omit the flag")
	case flags.Changed("max-bad-rows") && f.events() == "":
		return exit.Usagef("--max-bad-rows applies only to --history and --new-items: omit the flag")
	}
	inputs := append([]string{f.users, f.events(), f.items}, f.exclude...)
	if first := slices.Index(inputs, "-"); first >= 0 && slices.Contains(inputs[first+1:], "-") {
		return exit.Usagef("standard input can be read only once: give a file for the other flag")
	}
	for _, list := range append([]string{f.items}, f.exclude...) {
		if err := access.CheckNotInput("--out", f.out, list); err != nil {
			return exit.With(exit.Usage, err)
		}
	}
	return nil
}

// listedIDs returns the ids that are given in place of a file, or nil if the value names data. Only known ids count, so
// that a misspelled file name is not taken for a new user.
func listedIDs(flag, value string, m *recommend.Model, known *dictionary.Frozen) ([]string, error) {
	if _, err := os.Stat(value); err == nil || value == "" || value == "-" {
		return nil, nil
	}
	isUnknown := func(id string) bool { return known.Find(m.ID([]byte(id))) < 0 }
	if !isUnknown(value) { // an id may have a comma
		return []string{value}, nil
	}
	ids := strings.Split(value, ",")
	switch i := slices.IndexFunc(ids, isUnknown); {
	case i < 0:
		return ids, nil
	case strings.ContainsAny(value, "./:*?["): // a path, a pattern or a URL
		return nil, nil
	default:
		return nil, exit.Usagef("%s %s: is no file, and the model has no id %q: write ids as in the training data, like %q, "+
			"or list them in a .txt file, one per line, which may have unknown ones too", flag, value, ids[i], known.Key(0))
	}
}

// prepareInputs says how the rows are read, and reads the candidates.
func (f *recommendFlags) prepareInputs(c *cobra.Command, s *predict.Scorer) (err error) {
	if f.Recommend.Users, err = listedIDs("--users", f.users, s.Recommender, s.Recommender.Users); err != nil && !c.Flags().Changed("catalog") {
		return err
	}
	switch {
	case f.Recommend.Users != nil:
		f.rows.Path = ""
	case f.like != nil:
		f.Recommend.Like = []byte(f.like[0])
	case f.events() != "":
		f.Recommend.History = true
		f.Recommend.AddsHistory = f.newItems != ""
		f.rows.Input = f.rows.OfEvents(s.Recommender)
	default:
		f.rows.IDColumns = []string{s.Recommender.User, "user"}
	}
	if err := f.limitCandidates(c, s); err != nil {
		return err
	}
	return f.excludeItems(c, s)
}

// limitCandidates applies --items.
func (f *recommendFlags) limitCandidates(c *cobra.Command, s *predict.Scorer) error {
	if f.items == "" {
		return nil
	}
	ids, err := f.readItems(c, s, "--items", f.items)
	if err != nil {
		return err
	}
	switch known := f.Recommend.SetCandidates(s.Recommender, ids); {
	case ids.Len() == 0:
		warnf("unknown_items", "--items: the list is empty, so nothing is recommended")
	case known == 0:
		return exit.Usagef("--items: the model knows none of the %d items: write them as in the training data",
			ids.Len())
	case known < ids.Len():
		warnf("unknown_items", "--items: %d of %d items are unknown, and cannot be recommended",
			ids.Len()-known, ids.Len())
	}
	return nil
}

// excludeItems applies --exclude.
func (f *recommendFlags) excludeItems(c *cobra.Command, s *predict.Scorer) error {
	for _, value := range f.exclude {
		ids, err := f.readItems(c, s, "--exclude", value)
		if err != nil {
			return err
		}
		// That is no error, since a list of what is sold out may well have only items that are newer than the model.
		if known := f.Recommend.Exclude(s.Recommender, ids); known == 0 && ids.Len() > 0 {
			warnf("unknown_items", "--exclude: the model knows none of the %d items: "+
				"check that they are written as in the training data", ids.Len())
		}
	}
	return nil
}

// readItems returns the distinct ids that the value of a flag lists, or that its file has.
func (f *recommendFlags) readItems(c *cobra.Command, s *predict.Scorer, flag, value string) (ids *dictionary.Dictionary, err error) {
	listed, err := listedIDs(flag, value, s.Recommender, s.Recommender.Items)
	if listed != nil || err != nil {
		return dictionary.Of(slices.Compact(slices.Sorted(slices.Values(listed)))), err
	}
	rows := predictRows{Input: offline.Input{Path: job.Location(value), Encoding: f.rows.Encoding,
		IDColumns: []string{s.Recommender.Item, "item"}}}
	err = rows.open(c, s.Stored, func(d *offline.Dataset) (err error) {
		ids, err = d.ReadIDs(c.Context(), s.Recommender.Items)
		return err
	})
	if errors.Is(err, datashard.ErrNoRows) { // on some days nothing is sold out
		return new(dictionary.Dictionary), nil
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	return ids, nil
}
