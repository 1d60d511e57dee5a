// Counts the words of each new note.
'use strict';

const { Worker } = require('bullmq');
const db = require('knex')(require('./knexfile'));

const worker = new Worker('words', async ({ data: { id } }) => {
  const { text } = await db('notes').where({ id }).first();

  await db('notes').where({ id }).update({ words: text.split(/\s+/).filter(Boolean).length });
}, { connection: { url: process.env.REDIS_URL } });

process.once('SIGTERM', async () => {
  await worker.close();
  await db.destroy();
});
