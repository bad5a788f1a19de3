/** The six units of the course, by the ids of their tasks. Pages import this file, which loads no simulator. */

export interface Unit {
  readonly id: string;
  readonly title: string;
  /** The problem that the unit solves, in a student's words. */
  readonly question: string;
  /** The textbook terms that it introduces. */
  readonly terms: readonly string[];
  /** Each completes the sentence "After this unit you can …". */
  readonly goals: readonly string[];
  readonly lessons: readonly string[];
  /** Multiple-choice assignments. */
  readonly questions: readonly string[];
  readonly breakIt: string;
  readonly exercises: readonly string[];
  readonly homework: readonly string[];
  readonly reading: readonly { readonly paper: keyof typeof PAPERS; readonly section: string }[];
}

export const PAPERS = {
  dynamo: { name: "Dynamo (DeCandia et al., 2007)", href: "https://doi.org/10.1145/1294261.1294281" },
  dynamodb: {
    name: "Amazon DynamoDB (Elhemali et al., 2022)",
    href: "https://www.usenix.org/conference/atc22/presentation/elhemali",
  },
  crdts: {
    name: "Conflict-free replicated data types (Shapiro et al., 2011)",
    href: "https://doi.org/10.1007/978-3-642-24550-3_29",
  },
  raft: { name: "Raft (Ongaro and Ousterhout, 2014)", href: "https://raft.github.io/raft.pdf" },
} as const;

export const UNITS: readonly Unit[] = [
  {
    id: "hashing",
    title: "Consistent hashing",
    question: "Which of many computers stores a key?",
    terms: ["consistent hashing", "virtual nodes", "preference list", "replication"],
    goals: [
      "find the owners of a key on the ring",
      "explain why a new node moves only a small share of the keys",
      "say what virtual nodes and zones are for",
    ],
    lessons: ["partitioning", "zones"],
    questions: ["owners"],
    breakIt: "key-offline",
    exercises: ["preference-list"],
    homework: ["owners", "key-offline", "preference-list"],
    reading: [
      { paper: "dynamo", section: "4.2 Partitioning algorithm" },
      { paper: "dynamo", section: "4.3 Replication" },
    ],
  },
  {
    id: "quorums",
    title: "Quorums",
    question: "How many copies must answer?",
    terms: ["quorum", "sloppy quorum", "stale read", "eventual consistency"],
    goals: [
      "choose N, R and W for an outage that must be survived",
      "show that read and write quorums overlap if R + W > N",
      "explain why a sloppy quorum can still return a stale value",
    ],
    lessons: ["quorums", "stale-read"],
    questions: ["acknowledged"],
    breakIt: "stale-read",
    exercises: ["choose-quorum"],
    homework: ["acknowledged", "stale-read", "choose-quorum"],
    reading: [{ paper: "dynamo", section: "4.5 Execution of get and put operations" }],
  },
  {
    id: "causality",
    title: "Causality",
    question: "Which of two versions is newer?",
    terms: ["vector clock", "happened before", "concurrent writes", "last write wins"],
    goals: [
      "compare two vector clocks",
      "predict whether a write replaces a version or becomes its sibling",
      "explain what timestamps lose, even with perfect clocks",
    ],
    lessons: ["vector-clocks", "last-write-wins"],
    questions: ["versions-found"],
    breakIt: "three-siblings",
    exercises: ["compare-clocks"],
    homework: ["versions-found", "three-siblings", "compare-clocks"],
    reading: [{ paper: "dynamo", section: "4.4 Data versioning" }],
  },
  {
    id: "crdts",
    title: "CRDTs",
    question: "How do conflicting versions become one?",
    terms: ["CRDT", "observed-remove set", "tombstone", "idempotence"],
    goals: [
      "explain why a removed book can return to a merged cart",
      "design a merge that is commutative, associative and idempotent",
      "count a request once although messages are lost and repeated",
    ],
    lessons: ["cart"],
    questions: [],
    breakIt: "returning-book",
    exercises: ["merge-carts", "merge-removals", "counter", "count-once"],
    homework: ["returning-book", "merge-removals", "counter"],
    reading: [
      { paper: "dynamo", section: "4.4 Data versioning" },
      { paper: "crdts", section: "2 System model" },
    ],
  },
  {
    id: "repair",
    title: "Failure and repair",
    question: "How do copies catch up after a failure?",
    terms: ["hinted handoff", "read repair", "Merkle tree", "anti-entropy", "gossip"],
    goals: [
      "follow a write to an owner that was down",
      "find the keys in which two nodes differ with a Merkle tree",
      "write nodes that spread an update through a lossy network",
    ],
    lessons: ["hinted-handoff", "read-repair", "merkle-trees", "gossip"],
    questions: ["hint-keeper", "lacking-owner"],
    breakIt: "lose-write",
    exercises: ["broadcast", "small-dynamo"],
    homework: ["hint-keeper", "lose-write", "broadcast"],
    reading: [
      { paper: "dynamo", section: "4.6 Handling failures: hinted handoff" },
      { paper: "dynamo", section: "4.7 Handling permanent failures: replica synchronization" },
      { paper: "dynamo", section: "4.8 Membership and failure detection" },
    ],
  },
  {
    id: "consensus",
    title: "CAP and consensus",
    question: "What if only one answer is allowed?",
    terms: ["CAP theorem", "linearizability", "consensus", "Raft", "lease"],
    goals: [
      "say what a store must give up during a network partition",
      "explain why a majority and a lease prevent two leaders",
      "write a register that is linearizable",
    ],
    lessons: ["last-ticket", "sleeping-leader"],
    questions: [],
    breakIt: "table-offline",
    exercises: ["register"],
    homework: ["table-offline", "register"],
    reading: [
      { paper: "dynamo", section: "2.3 Design considerations" },
      { paper: "dynamodb", section: "3 Architecture" },
      { paper: "raft", section: "5 The Raft consensus algorithm" },
    ],
  },
];

/** The exercises in which students write the node, in the order in which each needs one new idea. */
export const LADDER: readonly string[] = ["broadcast", "count-once", "register", "small-dynamo"];

export function unitNamed(id: string): Unit | undefined {
  return UNITS.find((unit) => unit.id === id);
}

/** Undefined for a lesson of the appendix. */
export function unitOf(kind: "lesson" | "assignment" | "exercise", id: string): Unit | undefined {
  const idsIn = ({ lessons, questions, breakIt, exercises }: Unit) =>
    ({ lesson: lessons, assignment: [...questions, breakIt], exercise: exercises })[kind];
  return UNITS.find((unit) => idsIn(unit).includes(id));
}
