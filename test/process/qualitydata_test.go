package process

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
)

// generatedSet is a seeded dataset of the quality table. rows returns a function that draws one line.
type generatedSet struct {
	suffix, header string
	train          int
	keys           string // of the job's data section
	rows           func(r *rand.Rand) func() string
}

const qualityTestRows = 4000

const (
	salesKeys   = "label: {column: y}, features: [{numeric: size}, {numeric: year}, {numeric: share}, {category: city}]"
	ratingsKeys = "label: {column: y}, features: [{category: user}, {category: item}]"
)

var generatedSets = map[string]generatedSet{
	"prices":    sales(func(r *rand.Rand, m float64) float64 { return 1e5 * (5 + m + r.NormFloat64()/2) }),
	"sold":      sales(func(r *rand.Rand, m float64) float64 { return drawBernoulli(r, 2*m) }),
	"visits":    sales(func(r *rand.Rand, m float64) float64 { return drawPoisson(r, math.Exp(m/2)) }),
	"amounts":   sales(func(r *rand.Rand, m float64) float64 { return 500 * math.Exp(m/2) * (r.ExpFloat64() + r.ExpFloat64()) }),
	"claims":    sales(func(r *rand.Rand, m float64) float64 { return 500 * drawPoisson(r, math.Exp(m/2)) * r.ExpFloat64() }),
	"clicks":    {"svm", "", 3000, "", oneHotRows(-1, 0.15)},
	"rare":      {"svm", "", 20_000, "", oneHotRows(-6, 1)},
	"ratings":   {"csv", "user,item,y\n", 12_000, ratingsKeys, ratingRows(4)},
	"low-rank":  {"csv", "user,item,y\n", 12_000, ratingsKeys, ratingRows(0.3)},
	"events":    {"csv", "user,item\n", 5000, "user: user, item: item", eventRows},
	"skewed":    {"csv", "a,b,c,y\n", 4000, "label: {column: y}", skewedRows},
	"documents": {"txt", "", 600, "", documentRows},
}

func drawBernoulli(r *rand.Rand, margin float64) float64 {
	if r.Float64() < 1/(1+math.Exp(-margin)) {
		return 1
	}
	return 0
}

func drawPoisson(r *rand.Rand, mean float64) (events float64) {
	for at := r.ExpFloat64(); at < mean; at += r.ExpFloat64() {
		events++
	}
	return events
}

func drawNormals(r *rand.Rand, n int) []float64 {
	all := make([]float64, n)
	for i := range all {
		all[i] = r.NormFloat64()
	}
	return all
}

// sales has columns of very different units, a curve and an interaction.
func sales(label func(r *rand.Rand, margin float64) float64) generatedSet {
	return generatedSet{"csv", "size,year,share,city,y\n", 2000, salesKeys, func(r *rand.Rand) func() string {
		cities := drawNormals(r, 8)
		return func() string {
			z, city := drawNormals(r, 3), r.IntN(len(cities))
			margin := 0.8*z[0] + 0.4*z[1] + 0.5*math.Sin(2*z[2]) + cities[city]*(0.5+0.3*z[0])
			return fmt.Sprintf("%.0f,%.0f,%.5f,c%d,%.5g", 1500+300*z[0], 2000+8*z[1], 0.01+0.002*z[2], city, label(r, margin))
		}
	}}
}

// oneHotRows have ten features of 40 categories, whose weights have the given standard deviation.
func oneHotRows(bias, deviation float64) func(*rand.Rand) func() string {
	return func(r *rand.Rand) func() string {
		weights := drawNormals(r, 400)
		return func() string {
			margin, features := bias, ""
			for field := range 10 {
				column := 40*field + r.IntN(1+r.IntN(40))
				margin += deviation * weights[column]
				features += fmt.Sprintf(" %d:1", column+1)
			}
			return fmt.Sprint(drawBernoulli(r, margin), features)
		}
	}
}

// ratingRows are cells of a matrix of rank 2 with biases.
func ratingRows(noise float64) func(*rand.Rand) func() string {
	return func(r *rand.Rand) func() string {
		users, items := drawNormals(r, 3*250), drawNormals(r, 3*80)
		return func() string {
			user, item := r.IntN(250), r.IntN(80)
			u, v := users[3*user:], items[3*item:]
			return fmt.Sprintf("u%d,i%d,%.2f", user, item, 1.5*(u[0]+v[0]+u[1]*v[1]+u[2]*v[2])+noise*r.NormFloat64())
		}
	}
}

// eventRows have users with two of eight tastes, and items of unequal popularity.
func eventRows(r *rand.Rand) func() string {
	return func() string {
		user := r.IntN(320)
		tastes := []int{user % 8, user / 8 % 8}
		return fmt.Sprintf("u%d,i%d", user, 20*tastes[r.IntN(2)]+r.IntN(1+r.IntN(30)))
	}
}

// skewedRows have nearly collinear columns, and four classes of which two are rare.
func skewedRows(r *rand.Rand) func() string {
	return func() string {
		z := drawNormals(r, 3)
		class, best := 0, math.Inf(-1)
		for k, margin := range []float64{0, 6*z[0] - 5, 6*z[1] - 13, 6*z[2] - 15} {
			if noisy := margin - math.Log(r.ExpFloat64()); noisy > best {
				class, best = k, noisy
			}
		}
		return fmt.Sprintf("%.4f,%.4f,%.4f,k%d", z[0], z[0]+z[1]/20, z[0]+z[2]/20, class)
	}
}

// documentRows mix two of five topics.
func documentRows(r *rand.Rand) func() string {
	return func() string {
		topics, words := []int{r.IntN(5), r.IntN(5)}, make([]string, 20)
		for i := range words {
			words[i] = fmt.Sprint("term", 25*topics[r.IntN(2)]+r.IntN(1+r.IntN(40)))
		}
		return strings.Join(words, " ")
	}
}

// write makes the training and test files, and returns the keys of a job's data section.
func (s generatedSet) write(p *place, name string) string {
	row := s.rows(rand.New(rand.NewPCG(1, 2)))
	keys := ""
	for i, part := range []string{"train", "test"} {
		var text strings.Builder
		for range []int{s.train, qualityTestRows}[i] {
			text.WriteString(row() + "\n")
		}
		file := fmt.Sprintf("%s-%s.%s", name, part, s.suffix)
		p.write(file, s.header+text.String())
		format := map[string]string{"svm": "libsvm", "csv": "csv", "txt": "text"}[s.suffix]
		keys += fmt.Sprintf("%s: {path: %q, format: %s}, ", part, p.path(file), format)
	}
	return keys + s.keys
}
