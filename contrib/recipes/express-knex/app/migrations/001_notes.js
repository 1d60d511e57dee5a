'use strict';

exports.up = (knex) => knex.schema.createTable('notes', (table) => {
  table.increments();
  table.text('text').notNullable();
  table.integer('words');
});

exports.down = (knex) => knex.schema.dropTable('notes');
