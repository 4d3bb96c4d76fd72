package model_test

import (
	"fmt"
	"log"

	"parley/model"
)

func Example() {
	m, err := model.Open("testdata/homes")
	if err != nil {
		log.Fatal(err)
	}
	p, err := m.Predict(model.Fields{"size": 100, "city": "Oslo"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(m.Kind(), m.Fields(), p.Value)

	_, err = m.Predict(model.Fields{"size": 100, "town": "Oslo"})
	fmt.Println(err)
	// Output:
	// linear [size city] 430
	// no row has the field "city": add it, with null for a missing value; the model does not use ["town"]
}

// A row of numbered features can be given in three ways.
func ExampleSparse() {
	m, err := model.Open("testdata/clicks")
	if err != nil {
		log.Fatal(err)
	}
	for _, row := range []model.Row{
		model.Sparse{IDs: []uint64{4, 1}, Values: []float32{1, 1}},
		model.Dense{1, 0, 0, 1, 0, 0},
		model.Text("1:1 4:1"),
	} {
		p, err := m.Predict(row)
		fmt.Println(p.Value, err)
	}
	// Output:
	// 0.9426192 <nil>
	// 0.9426192 <nil>
	// 0.9426192 <nil>
}

func ExampleModel_Probabilities() {
	m, err := model.Open("testdata/cities")
	if err != nil {
		log.Fatal(err)
	}
	p, err := m.Probabilities(nil, model.Fields{"size": 100, "price": 430})
	fmt.Printf("%v %.2f %v\n", m.Classes(), p, err)
	// Output: [Bergen Oslo] [0.06 0.94] <nil>
}

func ExampleModel_Transform() {
	m, err := model.Open("testdata/news")
	if err != nil {
		log.Fatal(err)
	}
	vector, err := m.Transform(nil, model.Text("A rocket to the moon"))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%d topics, %.2f of the second\n", len(vector), vector[1])
	// Output: 2 topics, 0.67 of the second
}

func ExampleModel_Recommend() {
	m, err := model.Open("testdata/films")
	if err != nil {
		log.Fatal(err)
	}
	for _, user := range []model.User{{ID: "007"}, {Items: []string{"Juno", "Amelie"}}, {ID: "unknown"}} {
		best, err := m.Recommend(user, 1)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(best[0].Item)
	}
	// Output:
	// Tron
	// Emma
	// Amelie
}
