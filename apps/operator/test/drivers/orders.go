// The steps of drivers.rig.ts with the Go driver.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"go.mongodb.org/mongo-driver/bson"
	"go.mongodb.org/mongo-driver/mongo"
	"go.mongodb.org/mongo-driver/mongo/options"
	"go.mongodb.org/mongo-driver/version"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func printChange(ctx context.Context, changes *mongo.ChangeStream) {
	if !changes.Next(ctx) {
		log.Fatal(changes.Err())
	}
	fmt.Println("change", changes.Current.Lookup("documentKey", "_id").StringValue())
}

func main() {
	ctx := context.Background()
	client := must(mongo.Connect(ctx, options.Client().ApplyURI(os.Getenv("MONGODB_URL"))))
	orders := client.Database("default").Collection("go")
	fmt.Println("version", version.Driver)

	must(orders.InsertOne(ctx, bson.M{"_id": "first", "total": 5}))
	filter := bson.D{{Key: "total", Value: bson.M{"$gt": 3}}}
	filter = append(filter, bson.E{Key: "total", Value: bson.M{"$lt": 9}})
	fmt.Println("read", must(orders.FindOne(ctx, filter).DecodeBytes()).Lookup("_id").StringValue())

	changes := must(orders.Watch(ctx, mongo.Pipeline{}))
	session := must(client.StartSession())
	must(session.WithTransaction(ctx, func(ctx mongo.SessionContext) (any, error) {
		return orders.InsertOne(ctx, bson.M{"_id": "transaction"})
	}))
	printChange(ctx, changes)

	fmt.Println("waiting")
	must(os.Stdin.Read(make([]byte, 1)))
	must(orders.InsertOne(ctx, bson.M{"_id": "failover"}))
	printChange(ctx, changes)
}
