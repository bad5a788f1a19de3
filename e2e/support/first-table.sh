# The commands that docs/dynamodb.md shows. e2e/node/aws-cli.test.ts runs them.
export $(cat "$(npx tabring folder)/tabring.dynamodb.env")
db() { aws dynamodb --endpoint-url "${AWS_ENDPOINT_URL_DYNAMODB:?}" --region "$AWS_REGION" "$@"; }

db create-table --table-name books --billing-mode PAY_PER_REQUEST \
  --attribute-definitions AttributeName=author,AttributeType=S AttributeName=title,AttributeType=S \
  --key-schema AttributeName=author,KeyType=HASH AttributeName=title,KeyType=RANGE

db put-item --table-name books \
  --item '{"author": {"S": "Austen"}, "title": {"S": "Emma"}, "copies": {"N": "1"}}'

db query --table-name books --key-condition-expression 'author = :name' \
  --expression-attribute-values '{":name": {"S": "Austen"}}'

lend() {
  db update-item --table-name books --key '{"author": {"S": "Austen"}, "title": {"S": "Emma"}}' \
    --update-expression 'SET copies = copies - :one' --condition-expression 'copies >= :one' \
    --expression-attribute-values '{":one": {"N": "1"}}' --return-values UPDATED_NEW
}
lend # "copies": {"N": "0"}
lend # ConditionalCheckFailedException
