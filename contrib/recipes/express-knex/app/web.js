// A site that stores notes, and has their words counted in the background.
'use strict';

const { Queue } = require('bullmq');
const express = require('express');
const db = require('knex')(require('./knexfile'));

const queue = new Queue('words', {
  connection: { url: process.env.REDIS_URL },
  defaultJobOptions: { attempts: 10, backoff: { type: 'exponential', delay: 1000 }, removeOnComplete: true },
});
const app = express();

app.get('/readyz', async (req, res) => {
  await db.raw('SELECT 1');
  res.send('ok\n');
});

app.get('/livez', (req, res) => {
  res.send('ok\n');
});

app.get('/notes', async (req, res) => {
  res.json(await db('notes').orderBy('id'));
});

app.post('/notes', express.urlencoded(), async (req, res) => {
  const [{ id }] = await db('notes').insert({ text: req.body.text }, ['id']);

  await queue.add('count', { id });
  res.status(201).json({ id });
});

app.listen(3000);
