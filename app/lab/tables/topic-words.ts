/** What each message of the tables does, in a few words. */

import type { TableTopic } from "../../../src/core/dynamo/protocol/message.ts";

export const TOPIC_WORDS: Readonly<Record<TableTopic, string>> = {
  vote: "asks for a vote",
  "vote-reply": "gives or denies a vote",
  append: "the leader sends entries, or asks whether it still leads",
  copy: "the leader sends a page of a whole copy",
  "append-reply": "tells the leader how much of the log is stored",
  stand: "the leader hands over",
  dismiss: "the vote is given away",
  news: "tells who the voters are",
  request: "a caller’s request on its way to the leader",
  reply: "the answer to a caller’s request",
  found: "asks whether it may create the first table",
  "found-reply": "tells who may create the first table",
  survey: "asks what is left of the tables, for a recovery",
  "survey-reply": "tells what is left of the tables",
};
