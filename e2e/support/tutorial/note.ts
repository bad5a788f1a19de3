import { z } from "zod";

export const Note = z.object({ text: z.string().min(1).max(200), by: z.string() });
