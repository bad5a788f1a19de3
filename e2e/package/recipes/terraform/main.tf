terraform {
  required_providers {
    aws = { source = "hashicorp/aws", version = "~> 6.46" }
  }
}

provider "aws" {
  region                      = "us-east-1"
  access_key                  = "local"
  secret_key                  = "local"
  skip_credentials_validation = true
  skip_metadata_api_check     = true
  skip_requesting_account_id  = true
  endpoints {
    dynamodb = "http://localhost:8000"
  }
}

resource "aws_dynamodb_table" "loans" {
  name             = "loans"
  billing_mode     = "PAY_PER_REQUEST"
  hash_key         = "book"
  stream_enabled   = true
  stream_view_type = "NEW_AND_OLD_IMAGES"
  tags             = { team = "library" }

  attribute {
    name = "book"
    type = "S"
  }
  attribute {
    name = "reader"
    type = "S"
  }
  global_secondary_index {
    name            = "by-reader"
    projection_type = "ALL"
    key_schema {
      attribute_name = "reader"
      key_type       = "HASH"
    }
  }
  ttl {
    attribute_name = "expires"
    enabled        = true
  }
}
